/** `aetherd bundle`: from the command line to a run of the launcher and its exit code. */
import { readFile } from "node:fs/promises";
import { parseArgs } from "node:util";
import type { SignerPolicy } from "@aether/core/internal/identity/signature/signer-policy";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { errnoOf } from "@aether/system/internal/durable-file";
import { readSigners } from "../agent/bundles/launcher/admit.ts";
import { diagnose } from "../agent/bundles/launcher/diagnose.ts";
import { exitCodeOf, type LauncherEvent, type Verb } from "../agent/bundles/launcher/events.ts";
import { formatEvent } from "../agent/bundles/launcher/format-event.ts";
import { inputKinds, type Inputs } from "../agent/bundles/launcher/inputs.ts";
import { runLauncher } from "../agent/bundles/launcher/run.ts";
import { exitCodes } from "../base/process/exit-codes.ts";
import { version } from "../base/process/version.ts";
import { openBundle } from "../host/role-bundle/open.ts";
import { BadBundle } from "../host/role-bundle/verified.ts";

const inputNames = (kind: "plain" | "secret"): string =>
  Object.keys(inputKinds)
    .filter((name) => inputKinds[name] === kind)
    .join(", ");

const usage = `aetherd bundle: makes this host what a role bundle says

Examples:
  aetherd bundle plan gnb-1.0.role --signers allowed_signers
  aetherd bundle install gnb-1.0.role --signers allowed_signers
  aetherd bundle check
  aetherd bundle remove --dry-run

Commands:
  plan FILE         verify the bundle and print the steps; writes nothing
  stage FILE        verify the bundle and store it on the host; installs nothing
  install FILE      make the host so; resumes a run that was cut
  upgrade FILE      the same, but only on a host that has the role
  check [FILE]      print how the host has drifted; writes nothing
  repair [FILE]     make the host as the installed bundle says again
  rollback          return to the bundle before the installed one
  remove            take the role off the host; packages, accounts and data stay
  diagnose [FILE]   print a report for whoever helps you, without secrets

Options:
  --signers FILE       an allowed_signers file; the host keeps it for later runs
  --threshold N        how many of its keys must have signed; default: 1
  --set NAME=VALUE     an input, which the host keeps
  --secret NAME=FILE   a secret input, read from a file
  --allow-older        accept a lower sequence than the installed one
  --replace-role       accept another role than the installed one
  --to ID              for rollback: end with this bundle, and go no further
  --dry-run            for remove: print the steps and what stays; writes nothing
  --roles LIST         accepted and not needed: the bundle is the role
  --force              accepted and not needed: each run looks at the host
  -o, --output json    print each event as a line of JSON

Inputs:
  ${inputNames("plain")}
Secret inputs:
  ${inputNames("secret")}

Exit codes:
  0   done, or nothing to do
  1   failed or interrupted; for check, the host has drifted
  2   invalid command line
  4   refused before the first step
`;

const fileOfVerb = {
  plan: "needed",
  stage: "needed",
  install: "needed",
  upgrade: "needed",
  check: "optional",
  repair: "optional",
  diagnose: "optional",
  rollback: "none",
  remove: "none",
} as const;

const options = {
  signers: { type: "string" },
  threshold: { type: "string" },
  set: { type: "string", multiple: true },
  secret: { type: "string", multiple: true },
  "allow-older": { type: "boolean" },
  "replace-role": { type: "boolean" },
  to: { type: "string" },
  "dry-run": { type: "boolean" },
  roles: { type: "string" },
  force: { type: "boolean" },
  output: { type: "string", short: "o" },
} as const;

type Print = (stream: "stdout" | "stderr", lines: readonly string[]) => void;

const printToProcess: Print = (stream, lines) => void process[stream].write(lines.map((line) => `${line}\n`).join(""));

/** A run outlives the session that began it. A request to stop ends it where it is, and the next run resumes. */
export function stopSignal(): AbortSignal {
  const stop = new AbortController();
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  process.on("SIGHUP", () => undefined);
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());
  return stop.signal;
}

export async function bundleMain(
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  signal?: AbortSignal,
  print = printToProcess,
): Promise<number> {
  if (args.includes("--help") || args.includes("-h")) return (print("stdout", [usage.trimEnd()]), exitCodes.done);
  const request = await parseRequest(args).catch(errorText);
  if (typeof request === "string")
    return (print("stderr", [`error: ${request}`, "hint: see aetherd bundle --help"]), exitCodes.usage);
  const { verb, file, isJson, notes, ...given } = request;
  const onEvent = (event: LauncherEvent): void => {
    print("stdout", isJson ? [JSON.stringify(event)] : formatEvent(event, verb as Verb, given.isDryRun));
    if (event.type === "ended" && event.error !== undefined)
      print("stderr", [`error: ${event.error.message}`, `hint: ${event.error.hint}`]);
  };
  for (const text of notes) onEvent({ type: "note", text });
  const source = await (file === undefined
    ? undefined
    : openBundle(file).catch((error: unknown) => {
        onEvent(unreadable(file, error));
        return undefined;
      }));
  if (file !== undefined && source === undefined && verb !== "diagnose") return exitCodeOf.refused;
  const run = { ...given, source, signal, launcherVersion: version, root: env["AETHER_ROOT"] || "/" };
  try {
    if (verb !== "diagnose") return exitCodeOf[(await runLauncher({ ...run, verb, onEvent })).outcome];
    const report = await diagnose(run);
    const sections = Object.entries(report).map(([name, lines]) =>
      [`${name}:`, ...(lines.length > 0 ? lines : ["none"])].join("\n  "),
    );
    print("stdout", isJson ? [JSON.stringify(report)] : sections);
    return exitCodes.done;
  } finally {
    await source?.close();
  }
}

const unreadable = (file: string, error: unknown): LauncherEvent => ({
  type: "ended",
  outcome: "refused",
  bundle: null,
  steps: [],
  error:
    error instanceof BadBundle
      ? { reason: "digest", message: error.message, hint: "get a new copy of the bundle" }
      : { reason: "source", message: `cannot read ${file}: ${errnoOf(error) ?? errorText(error)}`, hint: "check its path" },
});

async function parseRequest(args: readonly string[]) {
  if (args.some((word) => word.startsWith("--onramp-password")))
    throw new Error("every user can read a command line: say --secret onramp-password=FILE");
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
  const [word = "", file, ...more] = positionals;
  if (!Object.hasOwn(fileOfVerb, word)) throw new Error(`the commands are ${Object.keys(fileOfVerb).join(", ")}`);
  const verb = word as keyof typeof fileOfVerb;
  if (file === undefined && fileOfVerb[verb] === "needed") throw new Error(`${verb} needs the bundle's file`);
  if (more.length > 0 || (file !== undefined && fileOfVerb[verb] === "none")) throw new Error(`${verb} was given too many words`);
  if (values.to !== undefined && verb !== "rollback") throw new Error("--to is for rollback");
  if (values["dry-run"] !== undefined && verb !== "remove") throw new Error("--dry-run is for remove; use plan or check");
  if (!["json", undefined].includes(values.output)) throw new Error("--output takes only json");
  const notes = [
    ...(values.roles === undefined
      ? []
      : ["--roles selects nothing: the bundle is the role, and all of its components are used"]),
    ...(values.force === undefined ? [] : ["--force is not needed: each run looks at the host and corrects what differs"]),
  ];
  return {
    verb,
    file,
    notes,
    isJson: values.output === "json",
    trust: await parseTrust(values.signers, values.threshold),
    inputs: { ...(await parseInputs("plain", values.set)), ...(await parseInputs("secret", values.secret)) },
    to: values.to,
    isDryRun: values["dry-run"],
    allowOlder: values["allow-older"],
    replaceRole: values["replace-role"],
  };
}

async function parseTrust(path: string | undefined, threshold: string | undefined): Promise<SignerPolicy | undefined> {
  if (threshold !== undefined && (path === undefined || !/^[1-8]$/.test(threshold)))
    throw new Error("--threshold takes a number from 1 to 8, and needs --signers");
  if (path === undefined) return undefined;
  const policy = await readSigners(path);
  if (policy === null) throw new Error(`--signers: there is no file ${path}`);
  return threshold === undefined ? policy : { ...policy, threshold: Number(threshold) };
}

/** No message repeats a value: it may be a secret that was typed in the wrong place. */
async function parseInputs(kind: "plain" | "secret", pairs: readonly string[] = []): Promise<Inputs> {
  const inputs: Record<string, string> = {};
  for (const pair of pairs) {
    const [, name = "", value = ""] = /^([^=]+)=(.+)$/s.exec(pair) ?? [];
    if (kind === "plain" && inputKinds[name] === "secret")
      throw new Error(`${name} is a secret, and every user can read a command line: say --secret ${name}=FILE`);
    if (inputKinds[name] !== kind)
      throw new Error(
        `${kind === "plain" ? "--set takes NAME=VALUE" : "--secret takes NAME=FILE"}, with one of ${inputNames(kind)}`,
      );
    const read = (): Promise<string> =>
      readFile(value, "utf8").catch((error: unknown) =>
        Promise.reject(new Error(`cannot read the file of ${name}: ${errnoOf(error)}`)),
      );
    inputs[name] = kind === "plain" ? value : (await read()).replace(/\r?\n$/, "");
    if (inputs[name] === "") throw new Error(`the file of ${name} is empty`);
  }
  return inputs;
}
