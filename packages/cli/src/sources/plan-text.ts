/** A plan for people, and as the JSON of a command. */
import type { Change, Fit, Plan } from "@aether/core/internal/sources/apply/shapes";
import type { ChangedKey } from "@aether/core/internal/metal/fleet-file/changed-keys";
import { changedKeys } from "@aether/core/internal/sources/file/write";
import { objectText } from "@aether/core/internal/sources/object/object";
import { noStakes, unconfirmedVolumes } from "@aether/core/internal/cluster/consent/shapes";
import { formatConfirmFlag } from "@aether/core/internal/storage/consent/text";
import type { Written } from "../base/context/api.ts";
import { stakesText } from "../base/terminal/confirm-stakes.ts";
import { counted } from "../base/terminal/counted.ts";
import { printable } from "../base/terminal/printable.ts";
import type { Following } from "../delivery/deploy/follow.ts";
import { waitText } from "../workloads/workload/fit-warnings.ts";
import { warn } from "../workloads/workload/warnings.ts";
import type { MadePlan } from "./plan.ts";
import { formatReleases } from "@aether/core/internal/workloads/names/words";

const valueCharsMax = 160;
/** The keys of a new object are those of its file. Those of very many would hide the changes and removals among them. */
const detailedAdditionsMax = 50;

export function showPlan({ plan, request }: MadePlan, warnings: readonly string[], { call, shell }: Following): void {
  const lines = call.output === "json" ? [] : [...planLines(plan, request.owner), ...fitLines(plan.fit)];
  shell.out(lines.map((line) => `${printable(line)}\n`).join(""));
  // With -o json the standard output has the result alone. Whoever is asked must still see what they agree to.
  if (call.output !== "json") shell.out(stakesText(plan.stakes));
  else if (unconfirmedVolumes(plan.stakes ?? noStakes).length > 0) shell.err(stakesText(plan.stakes));
  for (const note of plan.notes) shell.err(`note: ${printable(note)}\n`);
  warn(shell, [...warnings, ...(plan.fit.warnings ?? [])]);
}

export function planLines(plan: Pick<Plan, "changes" | "names">, owner = ""): readonly string[] {
  const { changes } = plan;
  const isBrief = changes.filter(({ action }) => action === "add").length > detailedAdditionsMax;
  const lines = changes.flatMap((change) => changeLines(plan, change, owner, isBrief));
  return isBrief ? [...lines, "-o json has the keys of the new objects"] : lines;
}

function changeLines(plan: Pick<Plan, "names">, change: Change, owner: string, isBrief: boolean): readonly string[] {
  const { action, deployments = [] } = change;
  const title = objectText(change) + (change.renamedFrom === undefined ? "" : `, renamed from ${change.renamedFrom}`);
  if (action === "remove") return [`- ${title}`];
  if (action === "consent") return [`~ ${title}: its automatic approval is recorded as yours`];
  if (action === "own") return [`~ ${title}: it is recorded as ${owner}'s`];
  if (action === "disown") return [`~ ${title}: it is no longer ${owner}'s`];
  const keys = (isBrief && action === "add" ? [] : changedKeys(change)).map((key) =>
    action === "add" ? `${key.key} = ${shortened(key.after, 0)}` : differenceText(key),
  );
  const deploys = deployments.length === 0 ? "" : `: deploys ${formatReleases(plan, deployments)}`;
  return [
    `${action === "add" ? "+" : "~"} ${title}${deploys}`,
    ...(keys.length === 0 && action !== "add" && change.renamedFrom === undefined
      ? ["(no key: the order of entries, or what a deployment has left)"]
      : keys
    ).map((line) => `    ${line}`),
  ];
}

/** Of long values, such as a file's text, it shows the place where they begin to differ. */
function differenceText({ key, before, after }: ChangedKey): string {
  let same = 0;
  while (before !== null && same < before.length && before[same] === after?.[same]) same++;
  const from = Math.max(before?.length ?? 0, after?.length ?? 0) > valueCharsMax ? Math.max(0, same - 20) : 0;
  return `${key}: ${shortened(before, from)} -> ${shortened(after, from)}`;
}

function shortened(value: string | null, from: number): string {
  if (value === null) return "(none)";
  return `${from > 0 ? "…" : ""}${value.slice(from, from + valueCharsMax).toWellFormed()}${value.length > from + valueCharsMax ? "…" : ""}`;
}

export function fitLines({ instances, complete, waiting }: Fit): readonly string[] {
  const rest = complete ? [] : ["the others are too many to be tried"];
  if (waiting.length === 0)
    return [...(instances === 0 ? [] : [`there are nodes for ${counted(instances, "instance")}`]), ...rest];
  return [...waiting.map(waitText), ...rest];
}

/** For -o json. */
export function planResult(
  { plan: { revision, changes, notes, unlisted, fit, stakes, questions } }: MadePlan,
  warnings: readonly string[],
): object {
  const shown = changes.map((change) => {
    const { kind: noun, name, action, deployments } = change;
    return { noun, name, action, keys: changedKeys(change), deployments };
  });
  return { revision, changes: shown, warnings, notes, unlisted, fit, ...(stakes && { stakes }), ...(questions && { questions }) };
}

export function summarisePlan(
  { request, plan: { changes, revision, unlisted, stakes } }: MadePlan,
  written: Written | null,
): string {
  const kept =
    request.prune === true || unlisted === 0
      ? ""
      : `\nkept: ${counted(unlisted, "object")} that the files do not have; --prune removes such`;
  if (changes.length === 0) return `no changes in ${counted(request.objects.length, "object")}${kept}`;
  const count = counted(changes.length, "change");
  if (written !== null) return `applied ${count} of revision ${revision} in entry ${written.index}${kept}`;
  const asked = unconfirmedVolumes(stakes ?? noStakes);
  const consent = asked.length === 0 ? "" : ` ${formatConfirmFlag(asked)}`;
  return `${count}, none applied; to apply exactly these, give aether apply the same files and flags, and --revision ${revision}${consent}${kept}`;
}
