/** Fences and levels in words. */
import type { FenceShown, FenceLevelsShown } from "@aether/core/internal/fencing/fence/shapes";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { counted } from "../../base/terminal/counted.ts";
import type { Paint } from "../../base/terminal/shell.ts";

export const nextText = ({ next }: FenceShown): string => (next === null ? "" : `${next.when}: ${next.command}`);

export const stateText = ({ state, status }: FenceShown): string => (status.startsWith(state) ? status : `${state}, ${status}`);

function unverifiedText({ node, levels, unverified = [] }: FenceLevelsShown): string {
  const names = unverified.map((position) => `level ${position + 1} (${levels[position]?.type})`);
  return names.length === 0 ? "" : `not verified: ${names.join(", ")}; verify by a reboot: aether node power ${node} reset`;
}

function levelsSourceText({ declared, outdated }: FenceLevelsShown): string {
  if (outdated) return "default; those declared belong to an earlier host";
  return declared ? "declared" : "default";
}

export function levelsFacts(shown: FenceLevelsShown) {
  const { levels, lock, watchdog } = shown;
  return {
    levels: `${levels.map(({ type }) => type).join(", ") || "none"} (${levelsSourceText(shown)})`,
    devices: unverifiedText(shown),
    watchdog: watchdog === null ? "none" : `${watchdog.virtual ? "virtual" : "hardware"}, ${watchdog.timeoutMs / 1_000} s`,
    locked: lock === null ? "" : `by ${lock.by}: ${lock.because}`,
  };
}

const alarmsMax = 5;

/** Lines for the fences that need an operator. Fences with the same next command are grouped. */
export function renderAlarms(fences: readonly FenceShown[], paint: Paint): string {
  const groups = [
    ...Map.groupBy(
      fences.filter(({ needsPerson }) => needsPerson),
      nextText,
    ),
  ];
  const lines = groups.slice(0, alarmsMax).flatMap(([next, group]) => {
    const instances = group.flatMap((fence) => fence.instances);
    return [
      paint(
        "red",
        `NEEDS A PERSON: fence of ${someOf(
          group.map(({ node }) => node),
          3,
        )}: ${group[0]?.status}`,
      ),
      ...(instances.length === 0 ? [] : [`  waiting: ${someOf(instances)}`]),
      `  ${next}`,
    ];
  });
  const hidden = groups.slice(alarmsMax).flatMap(([, group]) => group).length;
  if (hidden > 0) lines.push(`and ${counted(hidden, "more fence")}; see: aether fence list -o wide`);
  return lines.map((line) => `${line}\n`).join("");
}

/** The lines of `aether cluster status`. */
export function renderFences(fences: readonly FenceShown[], paint: Paint): string {
  const open = fences.filter(({ state }) => state !== "closed" && state !== "none");
  const parts = Array.from(
    Map.groupBy(open, ({ state }) => state),
    ([state, all]) =>
      `${someOf(
        all.map(({ node }) => node),
        2,
      )} ${state}`,
  );
  return (parts.length === 0 ? "" : `fences: ${paint("yellow", parts.join("; "))}\n`) + renderAlarms(fences, paint);
}
