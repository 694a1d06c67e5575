/** What a restore does to the present data, for the command and the dashboard. */
import type { RestorePlan } from "../shapes.ts";
import type { SetsShown } from "./shapes.ts";

/** Each line ends with a line feed. */
export function formatRestorePlan(volumes: SetsShown["volumes"], dataAt?: number): string {
  const lines = volumes.map(({ volume, fullName = volume, restorePlan: plan }) => {
    if (plan === undefined) return "";
    return `the present data of ${fullName} (${plan.replaces}) ${fateText(plan)}\n`;
  });
  return (
    lines.join("") +
    formatPlannedSecrets(
      volumes.map(({ restorePlan }) => restorePlan),
      dataAt,
    )
  );
}

/** The same for a backup or a snapshot that has the volumes `restored`. It may lack those of nodes that were away, or have joined since. */
export function formatSetRestorePlan(volumes: SetsShown["volumes"], restored: readonly string[], dataAt?: number): string {
  const plan = formatRestorePlan(
    volumes.filter(({ volume }) => restored.includes(volume)),
    dataAt,
  );
  const unchanged = nameOthers(volumes, restored);
  if (unchanged.length === 0) return plan;
  return `${plan}warning: the restore has no data for ${unchanged.join(", ")}, and changes nothing there\n`;
}

/** A new cluster knows of no earlier rename. */
const nameOthers = (volumes: SetsShown["volumes"], ids: readonly string[]): readonly string[] =>
  volumes.flatMap(({ volume, fullName = volume }) => (ids.includes(volume) ? [] : fullName));

export const beforeRenameHint =
  "for a backup from before a rename, deploy under the names of that time, restore, and rename again";

/** For a restore that finds no backup of `name` up to the time `until`. */
export function hintAtFormerName(name: string, { backups }: SetsShown, until = Infinity): string {
  const other = backups.findLast(({ at, madeFor, missing }) => at <= until && madeFor !== undefined && missing.length === 0);
  if (other === undefined) return beforeRenameHint;
  const restore = `aether app restore ${name} --backup ${other.id}`;
  return `backup ${other.id} is of the application ${other.madeFor}; if that is a former name: ${restore}`;
}

/** Follows the names of the volumes that are left out. */
export const whyLeftOut = "which no [backup] covers, or which are of per_node on absent or too many nodes";

export function planUndo({ undo, volumes: planned, leftOut, leftOutNames = leftOut }: SetsShown): {
  readonly volumes: readonly string[];
  readonly plan: string;
} {
  const all = planned.map(({ volume }) => volume);
  const volumes = undo?.volumes ?? all;
  const unchanged = [
    ...nameOthers(planned, volumes),
    ...leftOutNames.filter((_name, at) => !volumes.includes(leftOut[at] ?? "")),
  ];
  const warning =
    unchanged.length === 0 ? "" : `warning: the undo does not change ${unchanged.join(", ")}, of which no earlier data is kept\n`;
  const plan =
    formatRestorePlan(
      planned.filter(({ volume }) => volumes.includes(volume)),
      undo?.at,
    ) + warning;
  return { volumes, plan };
}

/** What becomes of the data that a restore replaces. */
export function fateText({ staysOn, whyNotKept }: RestorePlan): string {
  if (staysOn !== undefined)
    return `stays on ${staysOn}, which does not answer. If ${staysOn} returns before the swap, the restore ends; later, --undo brings it back`;
  return whyNotKept === null ? "is kept for a day, while there is room" : `cannot be brought back by --undo: ${whyNotKept}`;
}

/** The secrets that may get another value. `dataAt`: the time of the restored data, if that is known and the data is the volumes' own. */
export function listPlannedSecrets(plans: readonly (RestorePlan | undefined)[], dataAt = -Infinity): readonly string[] {
  const paths = plans.flatMap((plan) => plan?.secrets?.filter((path) => (plan.secretsSetAt?.[path] ?? Infinity) >= dataAt) ?? []);
  return [...new Set(paths)];
}

const secretLinesMax = 5;

export function formatPlannedSecrets(plans: readonly (RestorePlan | undefined)[], dataAt?: number): string {
  const formatLine = (path: string): string =>
    dataAt === undefined
      ? `the secret ${path} goes with the data; if its value changes, its users restart\n`
      : `the secret ${path} was set later, and goes back to its value of that time; its users restart\n`;
  const paths = listPlannedSecrets(plans, dataAt);
  const settings = formatKeptSettings(plans, dataAt);
  if (paths.length <= secretLinesMax) return paths.map(formatLine).join("") + settings;
  return `these secrets go with the data, and the users of one that changes restart: ${paths.join(", ")}\n${settings}`;
}

function formatKeptSettings(plans: readonly (RestorePlan | undefined)[], dataAt = Infinity): string {
  const times = plans.flatMap((plan) => Object.entries(plan?.settingsSetAt ?? {}));
  const paths = new Set(times.filter(([, at]) => at >= dataAt).map(([path]) => path));
  return paths.size === 0 ? "" : `settings that were changed later stay as they are: ${[...paths].join(", ")}\n`;
}
