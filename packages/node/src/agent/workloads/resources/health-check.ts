/** Makes one health or readiness check: of a task on this node, or of an instance on another node. */
import { addAbortListener, once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { get as getSecurely } from "node:https";
import { connect, isIPv6 } from "node:net";
import { finished } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { InstanceCheck } from "@aether/core/internal/delivery/routing/spec";
import { portOfCheck, visitorHeaders, type Check, type CheckKind } from "@aether/core/internal/workloads/spec/checks";
import { fillText } from "../runtime/references.ts";
import type { Execution, Task } from "../runtime/runtime.ts";
import { redactedExcerpt } from "./check-output.ts";
import { withSecrets } from "./secrets.ts";
import type { TaskSecrets } from "./task-secrets.ts";

/** A task in the private network admits the agent only from `localAddress`. */
export type LocatedTask = Task & { readonly localAddress?: string | undefined };

type Secrets = Pick<TaskSecrets, "of" | "valuesOf">;

const keptCharsMax = 4_096;
/** How long to wait for output after the command's exit. A child of the command may keep the pipes open. */
const lastOutputMs = 100;

/** Rejects with the reason if the check fails. The reason quotes the check's output only if `secrets` can tell what to hide in it. */
export async function checkHealth(
  task: LocatedTask,
  exec: (command: readonly string[]) => Promise<Execution>,
  signal: AbortSignal,
  kind: CheckKind = "health",
  secrets?: Secrets,
): Promise<void> {
  const check = task.template[kind];
  if (check === undefined) return;
  const failure =
    check.type === "exec"
      ? await runCommand(await exec(check.command ?? []), signal)
      : await askPort(task, check, signal, secrets);
  if (failure === undefined) return;
  const values = failure.output === "" ? undefined : await secrets?.valuesOf(task).catch(() => undefined);
  const excerpt = values === undefined ? "" : redactedExcerpt(failure.output, values);
  throw new Error(excerpt === "" ? failure.reason : `${failure.reason}: ${excerpt}`);
}

/** Checks an instance that may be on another node, for a node that routes to it. Rejects with the reason. */
export async function checkInstance(host: string, check: InstanceCheck, localAddress?: string): Promise<void> {
  const failure = await ask({ host, localAddress }, check, AbortSignal.timeout(check.timeoutMs));
  if (failure !== undefined) throw new Error(failure.reason);
}

/** `failed`: the instance has said no, or its host has refused the connection. `slow`: it took the connection, but gave no answer in time. */
export type Answer = "passed" | "failed" | "slow" | "unreachable";

/** The same, for a node that must tell a no from silence. Never rejects. */
export function askInstance(host: string, check: InstanceCheck, localAddress?: string): Promise<Answer> {
  const signal = AbortSignal.timeout(check.timeoutMs);
  let silence: Answer = "unreachable";
  const onConnect = (): void => void (silence = "slow");
  return ask({ host, localAddress }, check, signal, onConnect).then(
    (failure) => (failure === undefined ? "passed" : "failed"),
    ({ code }: NodeJS.ErrnoException) =>
      !signal.aborted && (code === "ECONNREFUSED" || code === "ECONNRESET") ? "failed" : silence,
  );
}

/** Undefined: the check has passed. */
type Failure = { readonly reason: string; readonly output: string } | undefined;

async function askPort(task: LocatedTask, check: Check, signal: AbortSignal, secrets: Secrets | undefined): Promise<Failure> {
  // Node would take an empty host for the node itself.
  if (task.host === "") return { reason: "the machine has no address yet", output: "" };
  const { path = "/" } = check;
  const declared = portOfCheck(task.template, check);
  const port = task.ports[declared?.name ?? ""] ?? 0;
  const http = check.type !== "tcp" && {
    path,
    isTls: declared?.protocol === "https",
    headers: await resolveHeaders(task, check, secrets),
  };
  return ask(task, { port, ...http }, signal).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ECONNREFUSED" || declared === undefined) throw error;
    // The usual cause is a program that listens on a port of its own choice.
    const references = `${declared === task.template.ports[0] ? "$PORT or " : ""}\${ports:${declared.name}}`;
    const address = isIPv6(task.host) ? `[${task.host}]:${port}` : `${task.host}:${port}`;
    return { reason: `nothing listens on ${address}; the program must listen on ${references}`, output: "" };
  });
}

/** Without a path, the port must take a connection. With one, a GET must be answered with 2xx or 3xx. Network errors reject. */
async function ask(
  { host, localAddress }: Pick<LocatedTask, "host" | "localAddress">,
  check: Omit<InstanceCheck, "timeoutMs">,
  signal: AbortSignal,
  onConnect = (): void => undefined,
): Promise<Failure> {
  const { port, path, isTls, headers } = check;
  const target = { host, port, signal, ...(localAddress !== undefined && { localAddress }) };
  if (path === undefined) {
    const socket = connect(target);
    await once(socket, "connect").finally(() => socket.destroy());
    return undefined;
  }
  // The check asks whether it answers, not who it is.
  const options = { ...target, path: path.replaceAll(/[^!-~]+/g, encodeURIComponent), agent: false, rejectUnauthorized: false };
  const request = (isTls === true ? getSecurely : get)({ ...options, headers }).on("error", () => undefined);
  request.once("socket", (socket) => socket.once("connect", onConnect));
  const [response] = (await once(request, "response")) as [IncomingMessage];
  const { statusCode = 0 } = response;
  const isHtml = response.headers["content-type"]?.startsWith("text/html") === true;
  // The end of a long page may begin within a script, and would then pass for text.
  const shorten = isHtml ? (text: string) => text.slice(0, keptCharsMax) : keepEnds;
  let body = "";
  response.setEncoding("utf8").on("data", (chunk: string) => (body = shorten(body + chunk)));
  // Servers log an error when the client hangs up in mid-answer.
  await once(response, "end");
  if (statusCode >= 200 && statusCode < 400) return undefined;
  // Of an HTML page, keep only the text.
  const output = isHtml ? body.replaceAll(/<(style|script)\b[^]*?(?:<\/\1>|$)|<[^<>]*>/gi, " ") : body;
  // Viewers read the reason, and not the path.
  return { reason: `the request was answered with ${statusCode}`, output };
}

async function resolveHeaders(task: Task, check: Check, secrets: Secrets | undefined): Promise<Record<string, string>> {
  const headers = { ...visitorHeaders(task.template, check) };
  // Of two names that differ only in case, Node sends the later.
  for (const [name, text] of Object.entries(check.headers ?? {}))
    headers[name] =
      secrets && text.includes("${") ? withSecrets(fillText(task, text), task.tenant, (await secrets.of(task)).read) : text;
  return headers;
}

/** The output of a failure is standard error, or standard output if that is empty. */
async function runCommand(execution: Execution, signal: AbortSignal): Promise<Failure> {
  const listener = addAbortListener(signal, () => execution.kill());
  execution.stdin.end();
  const outputs = [execution.stderr, execution.stdout];
  const printed = ["", ""];
  for (const [at, output] of outputs.entries())
    output.setEncoding("utf8").on("data", (chunk: string) => (printed[at] = keepEnds(`${printed[at]}${chunk}`)));
  const code = await execution.exited.finally(() => listener[Symbol.dispose]());
  if (code === 0) return undefined;
  await Promise.race([Promise.allSettled(outputs.map((output) => finished(output))), sleep(lastOutputMs)]);
  const text = printed.map((each) => each.trim()).find((each) => each !== "") ?? "";
  return { reason: `the command exited with code ${code}`, output: text };
}

const keepEnds = (text: string): string =>
  text.length <= keptCharsMax ? text : `${text.slice(0, keptCharsMax / 2)}…${text.slice(-keptCharsMax / 2)}`;
