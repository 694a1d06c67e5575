import { clientOf, once } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { timeName } from "../../storage/backup/machine/api.ts";
import { checkedSnapshot } from "../../storage/backup/api.ts";
import { formatLeftOutDisks, readSnapshots } from "./snapshots.ts";
import { countText, findCause, followSet, withTarget } from "./target.ts";

/** `aether app snapshot create APP`. */
export const run = withTarget(async (target) => {
  const { api, call, shell, application, scope, name } = target;
  const snapshot = checkedSnapshot(call.text("name") ?? timeName());
  shell.err(formatLeftOutDisks(await readSnapshots(target)));
  const { answer } = await clientOf(api).applicationBackups.snapshot(application, once({ body: { ...scope, snapshot } }));
  const result = { name: snapshot, jobs: answer.jobs };
  if (call.switched("detach"))
    return printResult(call, shell, result, `snapshot ${snapshot} of ${name} is requested; see: aether volume job list`);
  const cause = findCause(await followSet(target, "snapshot", answer.jobs));
  if (cause !== undefined)
    throw new Failure(exit.failed, `the snapshot of ${name} has failed: ${cause}`, "see: aether volume job list");
  printResult(call, shell, result, `snapshot ${snapshot} of ${name}: ${countText(answer.jobs)} (one moment)`);
});
