import { reject } from "../../kernel/command.ts";
import { effectiveThreshold } from "../../cluster/setting/decide.ts";
import { thresholdOf } from "../../cluster/setting/thresholds.ts";
import { SetThreshold, UnsetThreshold } from "./commands.ts";
import { ThresholdsSet } from "./events.ts";
import { scopedThresholds } from "./state.ts";

const scopesMax = 10_000;

export const thresholdRules = [
  SetThreshold.decidedBy((world, { id, key, value }) => {
    const row = world.get(scopedThresholds, id)?.row;
    if (row?.[key] === value) return { events: [] };
    if (row === undefined && world.count(scopedThresholds) >= scopesMax)
      return reject("too_large", `at most ${scopesMax} scopes have thresholds`, "set them for a pool or a label");
    const { partner = key, level } = thresholdOf(key) ?? {};
    const other = row?.[partner] ?? effectiveThreshold(world, partner);
    const side = level === "warning" ? "below" : "above";
    if (level === "warning" ? value >= other : value <= other)
      return reject(
        "conflict",
        `${key} = ${value} would not be ${side} ${partner} = ${other} for ${id}: a warning must come before its critical`,
        `choose a value ${side} ${other}, or set ${partner} for it first`,
      );
    return { events: [ThresholdsSet.of(id, { shares: { ...row, [key]: value } })] };
  }),
  UnsetThreshold.decidedBy((world, { id, key }) => {
    const row = world.get(scopedThresholds, id)?.row ?? {};
    const shares = Object.fromEntries(Object.entries(row).filter(([other]) => other !== key));
    if (row[key] === undefined) return reject("not_found", `${key} is not set for ${id}`, "see: aether alert threshold list");
    return { events: [ThresholdsSet.of(id, { shares })] };
  }),
];
