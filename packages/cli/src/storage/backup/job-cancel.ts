import { clientOf, once } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { followJob, withBackups } from "./api.ts";

/** `aether volume job cancel JOB`. */
export const run = withBackups(async (session) => {
  const { api, call, shell } = session;
  const id = call.arg("job");
  const name = nameFor(call, id);
  await clientOf(api).volumeBackups.cancel(id, once());
  if (call.switched("detach")) return printResult(call, shell, { id }, `job ${name} is being cancelled`);
  const job = await followJob(session, id);
  if (job.state !== "cancelled")
    throw new Failure(
      exit.rejected,
      `job ${name} had ${job.state} by then`,
      `see: aether volume job list ${job.volumeName ?? job.volume}`,
    );
  printResult(call, shell, job, `job ${name} is cancelled`);
});
