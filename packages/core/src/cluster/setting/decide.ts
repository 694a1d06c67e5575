/** The rules of settings. A known threshold must be a share, and a warning must come before its critical. */
import { reject, type Decision, type Rejection } from "../../kernel/command.ts";
import { jsonBytes, jsonEqual } from "../../kernel/json.ts";
import type { World } from "../../kernel/world.ts";
import * as commands from "./commands.ts";
import { SettingChanged, SettingRemoved } from "./events.ts";
import { settings, type SettingRow } from "./state.ts";
import { thresholdOf, type Threshold } from "./thresholds.ts";

/** Rows live in memory on every member. */
export const settingsMax = 100_000;
/** All settings together. A restore is not held to it: a backup comes back whole. */
export const settingsBytesMax = 1024 ** 3;

export function decideSet(world: World, command: typeof commands.SetSetting.Type): Decision {
  const { id, value } = command;
  const before = world.get(settings, id)?.row;
  const threshold = thresholdOf(id);
  if (threshold !== undefined) {
    const refused = checkThreshold(world, threshold, value);
    if (refused !== null) return refused;
  }
  if (before === undefined && world.count(settings) >= settingsMax) {
    return tooMany(`setting ${id}: there are ${settingsMax} settings already`);
  }
  const description = command.description ?? before?.description ?? threshold?.description ?? "";
  if (before !== undefined && before.description === description && jsonEqual(before.value, value)) return { events: [] };
  const full = threshold === undefined ? checkQuota(world, id, before, { value, description }) : null;
  return full ?? { events: [SettingChanged.of(id, { value, description })] };
}

/** At the limit a setting may still change, as long as it does not grow. */
function checkQuota(world: World, id: string, before: SettingRow | undefined, after: SettingRow): Rejection | null {
  const bytes = world.storedBytes?.(settings) ?? 0;
  if (bytes < settingsBytesMax || (before !== undefined && jsonBytes(after) <= jsonBytes(before))) return null;
  const usedMiB = Math.floor(bytes / 1024 ** 2);
  const limitMiB = Math.floor(settingsBytesMax / 1024 ** 2);
  const message = `setting ${id}: all settings together take ${usedMiB} MiB, and the limit is ${limitMiB} MiB`;
  return reject("too_large", message, "make room with aether setting remove KEY; it counts a few seconds later");
}

export function decideRemove(world: World, { id }: typeof commands.RemoveSetting.Type): Decision {
  if (world.get(settings, id) === undefined) {
    return reject("not_found", `there is no setting ${id}`, "aether setting list shows those there are");
  }
  const threshold = thresholdOf(id);
  const refused = threshold === undefined ? null : checkThreshold(world, threshold, threshold.default);
  return refused ?? { events: [SettingRemoved.of(id, {})] };
}

export const tooMany = (message: string): Rejection => reject("too_many", message, "remove some that nothing reads");

export function checkThreshold(world: World, threshold: Threshold, value: unknown): Rejection | null {
  const { key, partner, level } = threshold;
  if (typeof value !== "number" || value < 0 || value > 1) {
    return reject("invalid", `${key} is a share: a number from 0 to 1 is expected`, `for example ${threshold.default}`);
  }
  const other = effectiveThreshold(world, partner);
  const isWarningBelowCritical = level === "warning" ? value < other : other < value;
  if (isWarningBelowCritical) return null;
  const limit = level === "warning" ? "below" : "above";
  return reject(
    "conflict",
    `${key} = ${value} would not be ${limit} ${partner} = ${other}: a warning must come before its critical`,
    `choose a value ${limit} ${other}, or change ${partner} first`,
  );
}

/** What a known threshold is now: the setting, or its default while there is none. */
export function effectiveThreshold(world: World, key: string): number {
  const value = world.get(settings, key)?.row.value;
  const fallback = thresholdOf(key)?.default;
  if (fallback === undefined) throw new Error(`${key} is no known threshold`);
  return typeof value === "number" ? value : fallback;
}

export const settingRules = [commands.SetSetting.decidedBy(decideSet), commands.RemoveSetting.decidedBy(decideRemove)];
