/** Memory traffic in bytes a second, after the kernel's Documentation/filesystems/resctrl.rst. */
import { join } from "node:path";
import type { Reading } from "@aether/core/internal/cluster/agent/telemetry";
import { namesIn } from "@aether/system/internal/read-or-empty";
import { decimal, within } from "./reading.ts";
import { fileSensor, type Sensor } from "./sensors.ts";

const bytesPerSecondMax = 1e14;

/** Sums one counter for each resctrl control group and L3 cache; it includes the group's monitoring groups. `now` is in milliseconds. */
export function bandwidthSensors(root: string, now: () => number): () => readonly Sensor<Reading<number>>[] {
  const top = join(root, "sys/fs/resctrl");
  let last = { at: 0, counters: new Map<string, number>() };
  return () => {
    const groups = ["", ...namesIn(top, /^(?!(?:info|mon_data|mon_groups)$)/)].map((group) => join(top, group, "mon_data"));
    const paths = groups.flatMap((group) => namesIn(group, /^mon_L3_\d+$/).map((cache) => join(group, cache, "mbm_total_bytes")));
    const sensor = fileSensor(paths, (line) => {
      const before = last;
      last = { at: now(), counters: new Map(paths.map((path) => [path, decimal(line(path))])) };
      const rises = [...last.counters].map(([path, bytes]) => bytes - (before.counters.get(path) ?? Number.NaN));
      const bytes = rises.reduce((sum, rise) => sum + (rise >= 0 ? rise : Number.NaN), 0);
      return [within(Math.round((1_000 * bytes) / (last.at - before.at)), 0, bytesPerSecondMax)];
    });
    return paths.length === 0 ? [] : [sensor];
  };
}
