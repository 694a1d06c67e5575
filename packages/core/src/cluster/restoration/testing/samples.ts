/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

export const samples = [
  events.RestoreBegun.of("r-01jd", { source: { commit: "0a1b2c3d", index: 812, at: 1_795_261_000_000 }, things: 3, parts: 2 }),
  events.RestorePartAdded.of("r-01jd", { part: 2 }),
  events.RestoreApplied.of("r-01jd", { things: 3, events: 4, entries: [5_000_000_000, 5_000_000_001] }),
  events.RestoreDropped.of("r-01jd", {}),
  events.RestoreForgotten.of("r-01jd", {}),
  events.RestorePartStaged.of("r-01jd/2", {
    things: [
      { noun: "setting", id: "cpu_warning", version: 0, index: 0 },
      { noun: "node", id: "n4", version: 7, index: 5_000_000_000 },
      { noun: "setting", id: "old", version: 1, index: 12, absent: true },
    ],
    events: [
      { type: "SettingChanged", v: 1, id: "cpu_warning", value: { deep: [null, "日本"] }, description: "" },
      { type: "NodeDrainCancelled", v: 1, id: "n4" },
      { type: "SettingRemoved", v: 1, id: "old" },
    ],
  }),
  events.RestorePartDropped.of("r-01jd/2", {}),
];
