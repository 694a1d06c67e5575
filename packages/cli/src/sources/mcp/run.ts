/** `aether mcp`. */
import { runToEnd } from "@aether/system/internal/run-to-end";
import { withConnection, resolveContext } from "../../base/context/connection.ts";
import { readPerson } from "../../base/pki/person.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import type { Answer } from "./answer.ts";
import { serveTools } from "./server.ts";
import { makeTools } from "./tools.ts";

const commandTimeoutMs = 50_000;
const commandOutputBytesMax = 16 * 2 ** 20;

export const run: Run = async (call, shell) => {
  const context = await resolveContext(call, shell);
  const person = await readPerson(context.certificate);
  // No tool would use an operator's rights. But then only this program would hold the assistant back, and not the members.
  if (person?.role !== "viewer")
    throw new Failure(
      exit.rejected,
      `an assistant gets only access that cannot change the cluster, and context ${context.name} is not of that kind`,
      "see docs/guides/sources/assistants.md, which begins with: aether operator add assistant --propose --program",
    );
  // The context is fixed, so that a later `aether context use` cannot hand the assistant another person's access.
  const fixed = { ...shell, env: { ...shell.env, AETHER_CONTEXT: context.name } };
  const endpoint = call.text("endpoint");
  const globalFlags = endpoint === undefined ? [] : [`--endpoint=${endpoint}`];
  const tools = makeTools({
    runCommand: (words, signal) => runCommand([...words, ...globalFlags], fixed, signal),
    withApi: (use) => withConnection(call, fixed, ({ api }) => use(api)),
  });
  if (shell.inIsTerminal) shell.err("note: this waits for an assistant's requests on standard input; Ctrl-D ends it\n");
  await serveTools(tools, process.stdin, (text) => shell.out(text));
  return exit.done;
};

/** A process of its own can be ended at any time, and cannot write into the protocol's stream. */
async function runCommand(words: readonly string[], shell: Shell, signal: AbortSignal): Promise<Answer> {
  const env = { ...shell.env, AETHER_HOME: shell.home, COLUMNS: "200" };
  const options = { env, signal, timeout: commandTimeoutMs, maxBuffer: commandOutputBytesMax, killSignal: "SIGKILL" } as const;
  const { error, stdout, stderr } = await runToEnd(process.execPath, [process.argv[1] ?? "", ...words], options);
  if (error !== null && typeof error.code !== "number")
    return { text: "error: the answer took too long, or was too large\nhint: ask for less", isError: true };
  // `aether health` also reports findings by its exit code.
  return { text: stdout + stderr, isError: error !== null && /^error: /m.test(stderr) };
}
