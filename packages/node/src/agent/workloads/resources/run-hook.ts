/** Runs a hook of the spec inside its instance. What it prints may hold a secret, so that goes only to the instance's log. */
import { addAbortListener } from "node:events";
import { finished } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import { appendNote } from "../runtime/log-format.ts";
import type { ExecRequest, Execution, Task } from "../runtime/runtime.ts";
import type { HookCommand } from "../tasks/ports.ts";
import { reasonOf } from "../tasks/record.ts";

interface HookPorts {
  exec(id: string, request: ExecRequest): Promise<Execution>;
  fillCommand(task: Task, command: readonly string[]): Promise<readonly string[]>;
  logFile(id: string): string | undefined;
}

const loggedCharsMax = 4_096;
/** A child of the command may keep the pipes open. */
const lastOutputMs = 200;

/** Resolves with how the hook has failed, or with null. */
export async function runHook(
  node: HookPorts,
  task: Task,
  { name, command, timeoutMs }: HookCommand,
  signal: AbortSignal,
): Promise<string | null> {
  let printed = "";
  let fault: string | null;
  try {
    const execution = await node.exec(task.id, { command: await node.fillCommand(task, command) });
    const outputs = [execution.stdout, execution.stderr];
    execution.stdin.end();
    for (const output of outputs)
      output.on("data", (chunk: Buffer) => (printed = (printed + chunk.toString()).slice(-loggedCharsMax)));
    fault = await awaitEnd(execution, timeoutMs, signal);
    await Promise.race([Promise.allSettled(outputs.map((output) => finished(output))), sleep(lastOutputMs)]);
  } catch (error) {
    fault = `cannot run: ${reasonOf(error)}`.slice(0, 300);
  }
  const line = `the hook ${name} ${fault ?? "has passed"}${printed.trim() === "" ? "" : `: ${printed.trim()}`}`;
  const logFile = node.logFile(task.id);
  if (logFile !== undefined) appendNote(logFile, line);
  return fault;
}

async function awaitEnd(execution: Execution, timeoutMs: number, signal: AbortSignal): Promise<string | null> {
  const late = AbortSignal.timeout(timeoutMs);
  const over = Promise.withResolvers<string>();
  const end = (fault: string) => () => {
    execution.kill();
    over.resolve(fault);
  };
  const listeners = [
    addAbortListener(late, end(`took more than ${spanText(timeoutMs)}`)),
    addAbortListener(signal, end("was called off")),
  ];
  const exit = execution.exited.then((code) => (code === 0 ? null : `exited with code ${code}`));
  try {
    return await Promise.race([over.promise, exit]);
  } finally {
    for (const listener of listeners) listener[Symbol.dispose]();
  }
}
