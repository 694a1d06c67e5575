/** The noun `role-removal`. It is in no backup: a restore must not remove a role again. */
import type { Condition } from "../../kernel/condition.ts";
import { defineNoun } from "../../kernel/noun.ts";
import type { NounView } from "../../kernel/view.ts";
import { ReportRoleRemoval } from "./commands.ts";
import { roleRemovalController } from "./controller.ts";
import { roleRemovalRules } from "./decide.ts";
import { roleRemovalEvents } from "./events.ts";
import { roleRemovalRoutes } from "./routes.ts";
import { evolveRoleRemoval, isFinished, roleRemovals, type RoleRemovalRow } from "./state.ts";
import { removalsInView, type RemovalOrder } from "./view-key.ts";

const view: NounView<RoleRemovalRow, RemovalOrder> = {
  key: removalsInView,
  to: "self",
  // A finished order leaves the view, so that it does not remove what somebody installs on the host later.
  render: (row) => (isFinished(row) ? undefined : { role: row.role, order: row.order }),
  receipt: ReportRoleRemoval.type,
};

const roleNotRemoved: Condition<RoleRemovalRow> = {
  name: "role-not-removed",
  about: "a role is to be removed from a node's host, and is still there",
  severity: "warning",
  forMs: 600_000,
  check(row, node) {
    if (isFinished(row)) return null;
    const next = { when: "to see why", command: `aether bundle status ${node}` };
    return { summary: `node ${node} has not removed the role ${row.role}`, next };
  },
};

export const roleRemoval = defineNoun({
  ...roleRemovals,
  events: roleRemovalEvents,
  commands: roleRemovalRules,
  evolve: evolveRoleRemoval,
  controller: roleRemovalController,
  view,
  routes: [roleRemovalRoutes],
  conditions: [roleNotRemoved],
});
