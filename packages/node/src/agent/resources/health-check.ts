/** One health check of a real task. What the workload answers may hold a secret, so only codes are told. */
import { addAbortListener, once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { get as getSecurely } from "node:https";
import { connect } from "node:net";
import type { Execution, Task } from "../runtime/runtime.ts";

/** Rejects with the reason. */
export async function checkHealth(
  task: Task,
  exec: (command: readonly string[]) => Promise<Execution>,
  signal: AbortSignal,
): Promise<void> {
  const { type, command = [], port: name, path = "/" } = task.template.health ?? {};
  if (type === "exec") return checkExit(await exec(command), signal);
  const declared = task.template.ports.find((port) => (name === undefined ? port.protocol !== "udp" : port.name === name));
  const target = { host: task.host, port: task.ports[declared?.name ?? ""] ?? 0, signal };
  if (type === "tcp") {
    const socket = connect(target);
    await once(socket, "connect").finally(() => socket.destroy());
    return;
  }
  // The check asks whether it answers, not who it is.
  const options = { ...target, path: path.replaceAll(/[^!-~]+/g, encodeURIComponent), agent: false, rejectUnauthorized: false };
  const request = (declared?.protocol === "https" ? getSecurely : get)(options).on("error", () => undefined);
  const [response] = (await once(request, "response")) as [IncomingMessage];
  const { statusCode = 0 } = response;
  // Servers log an error when the client hangs up in mid-answer.
  await once(response.resume(), "end");
  if (statusCode < 200 || statusCode >= 400) throw new Error(`GET ${path} was answered with ${statusCode}`);
}

async function checkExit(execution: Execution, signal: AbortSignal): Promise<void> {
  const listener = addAbortListener(signal, () => execution.kill());
  execution.stdin.end();
  execution.stdout.resume();
  execution.stderr.resume();
  const code = await execution.exited.finally(() => listener[Symbol.dispose]());
  if (code !== 0) throw new Error(`the command exited with code ${code}`);
}
