/** The noun `password-change`. A secret's own row has the outcome, so the cluster's backups hold none. */
import { levelFor } from "../../kernel/features.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { ReportPasswordChange } from "./commands.ts";
import { passwordChangeController, passwordChangeRules } from "./decide.ts";
import { passwordChangeEvents } from "./events.ts";
import { passwordChangeRoutes } from "./routes.ts";
import { evolvePasswordChange, passwordChanges } from "./state.ts";
import { passwordChangesInView } from "./view-key.ts";

export const passwordChange = defineNoun({
  ...passwordChanges,
  events: passwordChangeEvents,
  commands: passwordChangeRules,
  evolve: evolvePasswordChange,
  controller: passwordChangeController,
  routes: [passwordChangeRoutes],
  view: {
    key: passwordChangesInView,
    to: { index: "view" },
    needs: () => levelFor("databases"),
    render: ({ begun, volume, logins }) => ({ index: begun.index, volume, logins }),
    receipt: ReportPasswordChange.type,
  },
});
