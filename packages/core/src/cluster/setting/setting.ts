/** The noun `setting`; ids are keys. */
import { defineNoun } from "../../kernel/noun.ts";
import { settingRules } from "./decide.ts";
import { settingEvents } from "./events.ts";
import { checkSettings, restoreSetting } from "./restore.ts";
import { settingRoutes } from "./routes.ts";
import { evolveSetting, settings, type SettingRow } from "./state.ts";

export const setting = defineNoun({
  ...settings,
  events: settingEvents,
  commands: settingRules,
  evolve: evolveSetting,
  routes: [settingRoutes],
  backup: {
    folder: "settings",
    v: 1,
    upcast: {},
    wanted: ({ value, description }) => ({ value, description }),
    row: (wanted) => {
      const { value, description } = wanted as SettingRow;
      return { value, description };
    },
    restore: restoreSetting,
    check: checkSettings,
  },
});
