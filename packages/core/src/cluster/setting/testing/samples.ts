/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

export const samples = [
  events.SettingChanged.of("cpu_warning", {
    value: { share: 0.75, steps: [1, -2.5, 2 ** 40, true, null, "日本"], nested: { deep: {} } },
    description: "warn above this",
  }),
  events.SettingRemoved.of("cpu_warning", {}),
];
