import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { clientOf, once } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { countText, findCause, followSet, leftOutText, readSets, withTarget } from "./target.ts";

/** `aether app backup create NAME`. */
export const run = withTarget(async (target) => {
  const { api, call, shell, application, scope, name } = target;
  const { answer } = await clientOf(api).applicationBackups.create(application, once({ body: scope }));
  if (call.switched("detach"))
    return printResult(call, shell, answer, `backup ${answer.id} of ${name} is requested; see: aether volume job list`);
  const cause = findCause(await followSet(target, "backup", answer.jobs));
  if (cause !== undefined)
    throw new Failure(exit.failed, `the backup of ${name} has failed: ${cause}`, "see: aether volume job list");

  const sets = await readSets(target);
  const made = sets.backups.find(({ id }) => id === answer.id);
  const holds = made?.oneMoment === true ? "one moment" : "each of its own moment";
  const words = `backup ${answer.id} of ${name}: ${countText(answer.jobs)}, ${bytesText(made?.bytes ?? 0)} (${holds})`;
  printResult(call, shell, { ...answer, ...made }, words);
  shell.err(leftOutText(sets, "the backup lacks"));
});
