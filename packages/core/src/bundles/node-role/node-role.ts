/** The noun `node-role`. It is in no backup: labels and classes are, and agents report again. */
import type { SecretGrant } from "../../kernel/domain.ts";
import { defineNoun } from "../../kernel/noun.ts";
import type { NounView } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { offerOf, roleBundles } from "../catalogue/state.ts";
import { nodeRoleController } from "./assignment.ts";
import { ReportNodeRole } from "./commands.ts";
import { roleDrift, roleMissing } from "./conditions.ts";
import { nodeRoleRules } from "./decide.ts";
import { nodeRoleEvents } from "./events.ts";
import { passwordPath } from "./password.ts";
import { nodeRoleRoutes } from "./routes.ts";
import { evolveNodeRole, nodeRoles, readableRoleOf, type NodeRoleRow } from "./state.ts";
import { rolesInView, type NodeRoleView } from "./view-key.ts";

function findOffer(world: World, { role, bundle }: NodeRoleRow): NodeRoleView["offer"] {
  const offer = offerOf(world, bundle ?? "");
  if (bundle !== null && offer !== undefined) return { id: bundle, ...offer };
  return world.countBy(roleBundles, "role", role) === 0
    ? `the depot has no bundle of the role ${role}; add one: aether bundle push FILE`
    : "no bundle is chosen for it; a member gets its role only from a host deployment";
}

const view: NounView<NodeRoleRow, NodeRoleView> = {
  key: rolesInView,
  to: "self",
  follows: roleBundles.name,
  render: (row, _level, world) => ({ role: row.role, offer: findOffer(world, row) }),
  receipt: ReportNodeRole.type,
};

export const nodeRole = defineNoun({
  ...nodeRoles,
  events: nodeRoleEvents,
  commands: nodeRoleRules,
  evolve: evolveNodeRole,
  controller: nodeRoleController,
  view,
  routes: [nodeRoleRoutes],
  conditions: [roleMissing, roleDrift],
});

export const passwordGrant: SecretGrant = {
  pathsFor: (world, agent) => [readableRoleOf(world, agent) ?? []].flat().map(passwordPath),
  usersOf(world, path) {
    const role = path.split("/")[1] ?? "";
    return path === passwordPath(role) && world.countBy(roleBundles, "role", role) > 0 ? [`role ${role}`] : [];
  },
};
