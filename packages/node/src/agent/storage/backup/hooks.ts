/** The commands that run inside the instance before and after a snapshot or backup. */
import { addAbortListener } from "node:events";
import { finished } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import { appendNote } from "../../workloads/runtime/log-format.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Job } from "./job.ts";
import { findPipeFailure, watchPipes } from "./hook-pipes.ts";

const loggedCharsMax = 4_096;

/** `isPrepared`: the `before` hook has run. The `after` hook runs whatever happens, and its failure does not undo the work. */
export async function betweenHooks(job: Job, work: (isPrepared: boolean) => Promise<void>): Promise<void> {
  const { before, after } = job.order.policy;
  if (hookTask(job) === undefined) return work(false);
  if (after !== undefined) await job.oweHook(true);
  try {
    if (before !== undefined) await runHook(job, "before", before, job.signal);
    await work(before !== undefined);
  } finally {
    if (after !== undefined) await runAfterHook(job);
  }
}

export async function runAfterHook(job: Job): Promise<void> {
  const { after } = job.order.policy;
  if (after !== undefined && hookTask(job) !== undefined)
    await runHook(job, "after", after).catch((error: unknown) => (job.outcome.fault = reasonOf(error)));
  await job.oweHook(false);
}

/** Of an application's volume, the lead's first instance. The hooks' commands may not exist in the other users. */
function hookTask({ order: { lead }, writers }: Job): Task | undefined {
  const tasks = writers().filter(({ workload }) => lead === undefined || workload === lead);
  return tasks.toSorted((a, b) => Number(a.slot) - Number(b.slot))[0];
}

/** What it prints may hold a secret, so that goes only to the instance's log. */
async function runHook(job: Job, name: string, command: readonly string[], signal?: AbortSignal): Promise<void> {
  const task = hookTask(job);
  const { hookTimeoutMs } = job.order.policy;
  job.reportProgress({ step: `running the ${name} hook` });
  const filled = task ? await job.fillCommand(task, command) : command;
  // Only the first hook makes what is backed up.
  const watched = name === "before" ? watchPipes(filled) : filled;
  const execution = await job.exec(task?.id ?? "", { command: watched }).catch((error: unknown) => {
    throw new Error(`the ${name} hook cannot run: ${reasonOf(error)}`);
  });
  let printed = "";
  const outputs = [execution.stdout, execution.stderr];
  execution.stdin.end();
  for (const output of outputs)
    output.on("data", (chunk: Buffer) => (printed = (printed + chunk.toString()).slice(-loggedCharsMax)));
  let complaints = "";
  let pipeCode: string | undefined;
  execution.stderr.on("data", (chunk: Buffer) => {
    complaints = complaints.slice(-loggedCharsMax) + chunk.toString();
    pipeCode ??= findPipeFailure(complaints);
  });
  const late = AbortSignal.timeout(hookTimeoutMs);
  const over = Promise.withResolvers<null>();
  const listener = addAbortListener(AbortSignal.any([late, ...(signal ? [signal] : [])]), () => {
    execution.kill();
    over.resolve(null);
  });
  const code = await Promise.race([execution.exited, over.promise]).finally(() => listener[Symbol.dispose]());
  signal?.throwIfAborted();
  await Promise.race([Promise.allSettled(outputs.map((output) => finished(output))), sleep(200)]);
  const log = job.logFile(task?.id ?? "");
  const isSuspect = code !== 0 || complaints !== "";
  if (log !== undefined && printed !== "" && isSuspect) appendNote(log, `the ${name} hook printed: ${printed.trimEnd()}`);
  const where = `its output is in: aether logs ${task?.workload}.${task?.slot}`;
  if (code === 0 && pipeCode === undefined) return;
  if (late.aborted) throw new Error(`the ${name} hook took more than ${spanText(hookTimeoutMs)}; raise hook_timeout; ${where}`);
  if (code !== 0) throw new Error(`the ${name} hook exited with code ${code}; ${where}`);
  throw new Error(`a command in a pipe of the ${name} hook exited with code ${pipeCode}; ${where}`);
}
