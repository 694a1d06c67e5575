/** From the command line to a running daemon and its exit code. */
import { ownProgram } from "../cluster/upgrade/program.ts";
import { parseConfiguration, findText } from "./configuration.ts";
import { exitCodes, type ExitCode } from "../base/process/exit-codes.ts";
import { readFailpoints } from "./failpoints.ts";
import { launch } from "./launch.ts";
import { explainMissingModule } from "../base/process/missing-module.ts";
import { version } from "../base/process/version.ts";
import { keepMallocVariablesFromChildren } from "../base/process/own-malloc.ts";

const usage = `aetherd: the daemon of an Aether node

Examples:
  aetherd --config /var/lib/aether/node.json
  AETHER_NODE_CONFIG="$(cat node.json)" aetherd
  aetherd --join /etc/aether/join.json
  aetherd agent --help
  aetherd bundle --help

Options:
  --config FILE   the node's configuration (JSON); without it, AETHER_NODE_CONFIG holds the JSON itself
  --join FILE     of a new machine: waits for its provisioner once, then runs with the configuration that it was given
  --birth FILE    the older name of --join
  --help          this text
  --version       the version
  --release       load the compiled modules, then print version, build and feature levels as JSON

The command line tool runs "aetherd recover" on the survivor of a lost quorum.

Signals: SIGTERM and SIGINT hand over leadership, flush and end with 0; a second one ends at once.
Environment: AETHER_BIND, the address to listen on in place of the configuration's.

Exit codes:
    0   stopped on request
    2   invalid command line or configuration
   70   disk full, disk error, or a broken invariant
   71   its state differs from the quorum's
   72   its member number was removed
   73   its address or data folder is in use
   74   a new machine was not enrolled in time
   75   a restart was requested: start it again
  135   SIGBUS: the disk could not read a database file
`;

/** Runs until the daemon has ended, then ends the process with its code. */
export async function main(args: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  if (args.includes("--help") || args.includes("-h")) return void process.stdout.write(usage);
  if (args.includes("--version")) return void process.stdout.write(`aetherd ${version}\n`);
  if (args.includes("--release")) {
    const tested = await loadProgram();
    return "errors" in tested ? refuse(tested.errors) : void process.stdout.write(`${JSON.stringify(ownProgram().release)}\n`);
  }
  if (args[0] === "recover") {
    const errors = await (await import("./recover-main.ts")).recoverMain(args.slice(1), env);
    return errors.length === 0 ? undefined : refuse(errors);
  }
  keepMallocVariablesFromChildren(env);
  const joined = await afterJoin(args, env);
  if ("errors" in joined) return refuse(joined.errors, joined.code);
  const text = await findText(joined.args, env);
  const notLaunched = await launch(text, env);
  if (notLaunched !== null) return refuse(notLaunched.errors, notLaunched.code);
  const loaded = await parseConfiguration(text, env);
  if ("errors" in loaded) return refuse(loaded.errors);
  const failpoints = readFailpoints(env);
  if (failpoints !== null && "errors" in failpoints) return refuse(failpoints.errors);
  const program = await loadProgram();
  if ("errors" in program) return refuse(program.errors);
  process.exit(await program.runDaemon(loaded, failpoints));
}

/** Loaded only by a daemon that runs. */
const loadProgram = () =>
  import("./run.ts").catch((error: unknown) => {
    const missing = explainMissingModule(error);
    if (missing === null) throw error;
    return { errors: [`${missing.message}; ${missing.hint}`] };
  });

/** What to run with: the arguments as they stand or, after `--join FILE`, the configuration that a provisioner has given. */
async function afterJoin(
  args: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<{ readonly args: readonly string[] } | { readonly code: ExitCode; readonly errors: readonly string[] }> {
  const [option, file, ...rest] = args;
  if ((option !== "--join" && option !== "--birth") || file === undefined || rest.length > 0) return { args };
  const { awaitJoin } = await import("../cluster/enrollment/await-join.ts");
  const joined = await awaitJoin(file, env);
  return "errors" in joined ? joined : { args: ["--config", joined.configuration] };
}

function refuse(errors: readonly string[], code: ExitCode = exitCodes.usage): void {
  for (const line of errors) process.stderr.write(`error: ${line}\n`);
  process.exitCode = code;
}
