import type * as Schema from "effect/Schema";
import { changedProfile, type Profile } from "../../kernel/labels.ts";
import type { labelFields } from "./commands.ts";

export type LabelChange = Schema.Struct<typeof labelFields>["Type"];

/**
 * Changes the profile in three steps: `clearLimits` drops the old limits, the given class, pool, labels and limits are merged in, and the
 * labels in `remove` go. So a label that is both given and removed is removed.
 */
export function relabelledProfile(before: Profile, change: LabelChange): Profile {
  const { remove = [], clearLimits } = change;
  const merged = changedProfile(clearLimits === true ? { ...before, limits: {} } : before, change);
  const labels = Object.entries(merged.labels).filter(([key]) => !remove.includes(key));
  return { ...merged, labels: Object.fromEntries(labels) };
}
