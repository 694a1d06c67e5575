import { confirmByName } from "../../base/terminal/confirm.ts";
import { printResult } from "../../base/terminal/result.ts";
import { runJobs } from "../../storage/backup/api.ts";
import { findSnapshot, readSnapshots } from "./snapshots.ts";
import { countText, withTarget } from "./target.ts";

/** `aether app snapshot remove NAME SNAPSHOT`. */
export const run = withTarget(async (target) => {
  const { call, shell } = target;
  const { name, volumes } = findSnapshot(target, await readSnapshots(target), call.arg("snapshot"));
  const what = `snapshot ${name} of ${target.name}`;
  await confirmByName(shell, `this deletes the ${what} from ${countText(volumes)} for good`, name, call.switched("yes"));
  const tasks = volumes.map((volume) => ({ volume, task: { kind: "remove-snapshot", name } as const }));
  const jobs = await runJobs(target, tasks);
  const state = call.switched("detach") ? "is being deleted; see: aether volume job list" : "is deleted";
  printResult(call, shell, { name, jobs }, `${what} ${state}`);
});
