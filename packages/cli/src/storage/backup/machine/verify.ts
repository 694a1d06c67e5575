import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { clientOf, once } from "../../../base/context/api.ts";
import { exit, Failure, usage } from "../../../base/terminal/failure.ts";
import { printable } from "../../../base/terminal/printable.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { withMachine, awaitJob, chooseInstance } from "./api.ts";
import { followJob } from "../api.ts";

/** `aether workload backup verify NAME`: a drill, now. */
export const run = withMachine(async (session) => {
  const { api, call, shell } = session;
  const instance = await chooseInstance(session);
  const backup = call.text("backup")?.toLowerCase();
  const seeList = `see: aether workload backup list ${instance}`;
  if (backup !== undefined && !/^[0-9a-f]{8,64}$/.test(backup))
    throw usage(`${JSON.stringify(backup.slice(0, 70))} is no id of a backup`, seeList);
  const { answer } = await clientOf(api).vmBackups.drill(instance, once({ body: backup === undefined ? {} : { backup } }));
  if (call.switched("detach")) return void (await awaitJob(session, answer.job));
  const job = await followJob(session, answer.job);
  if (job.state === "succeeded") return printResult(call, shell, job, drillText(job));
  if (job.state === "cancelled") throw new Failure(exit.failed, `job ${job.id} was cancelled`, seeList);
  const tried = job.outcome.drill?.backup;
  const hint = tried === undefined ? seeList : `to look at it: aether workload restore ${instance} --backup ${tried} --as NAME`;
  throw new Failure(exit.failed, drillText(job), hint);
});

export function drillText({ state, node, outcome: { drill, fault = "" } }: JobShown): string {
  if (state !== "succeeded")
    return `the drill${drill === undefined ? "" : ` of backup ${drill.backup}`} failed: ${printable(fault)}`;
  return `backup ${drill?.backup} passed its drill on ${node}, ${Math.ceil((drill?.bootMs ?? 0) / 1_000)} s after the guest's start`;
}
