/** The rules of provisionings. */
import { agents } from "../../cluster/agent/state.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { nothing, reject } from "../../kernel/command.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { findBundles } from "../catalogue/find.ts";
import { nodeRoles } from "../node-role/state.ts";
import { CancelProvisioning, FailProvisioning, ReportProvisioning, SettleProvisioning, StartProvisioning } from "./commands.ts";
import { ProvisioningAdvanced, ProvisioningEnded, ProvisioningForgotten, ProvisioningStarted } from "./events.ts";
import { dueOf, provisionings } from "./state.ts";

/** Each login is two or three programs on the member, and reads a whole bundle from its disk. */
export const loginsPerMemberMax = 4;
const rowsMax = 2_000;
export const againHint = "provision the host again: what it has received stays, and an unfinished installation resumes";

const isRunning = (world: World, id: string): boolean => world.get(provisionings, id)?.row.state === "running";

export const provisioningRules = [
  StartProvisioning.decidedBy((world, { id, address, port, user, role, fingerprint, member }, context) => {
    const refusal = actorRefusal(world, context);
    if (refusal !== null) return refusal;
    const bundles = findBundles(world, role);
    if ("rejected" in bundles) return bundles;
    if (world.get(provisionings, id) !== undefined) return reject("conflict", `there is a provisioning ${id}`, "draw another id");
    const logins = world.by(provisionings, "state", "running").filter(({ row }) => row.phase !== "report");
    const same = logins.find(({ row }) => row.address === address && row.port === port);
    if (same !== undefined)
      return reject("conflict", `${same.row.by} is provisioning ${address} already`, "wait for that, or cancel it");
    if (logins.filter(({ row }) => row.member === member).length >= loginsPerMemberMax)
      return reject("too_many", `${member} is provisioning ${loginsPerMemberMax} hosts`, "wait until one has joined");
    if (world.count(provisionings) >= rowsMax)
      return reject(
        "too_many",
        `${rowsMax} provisionings of the last week are on record`,
        "use: aether node bootstrap HOST --role ROLE",
      );
    return { events: [ProvisioningStarted.of(id, { address, port, user, role, fingerprint, member })] };
  }),
  CancelProvisioning.decidedBy((world, { id }, { actor }) => {
    const row = world.get(provisionings, id)?.row;
    if (row === undefined) return reject("not_found", `there is no provisioning ${id}`, "");
    if (row.state !== "running") return nothing;
    if (row.node !== null)
      return reject("conflict", `the host has joined as ${row.node}`, `to remove its role: aether bundle uninstall ${row.node}`);
    const hint = "an installation that had begun on the host goes on to its end; to remove it, run there: aetherd bundle remove";
    return { events: [ProvisioningEnded.of(id, { ending: "cancelled", why: `${actor.name} has cancelled it`, hint })] };
  }),
  ReportProvisioning.decidedBy((world, { id, phase, text, node }) => {
    // A report that was delayed on its way must not take back the join.
    const isOpen = isRunning(world, id) && world.get(provisionings, id)?.row.node === null;
    return isOpen ? { events: [ProvisioningAdvanced.of(id, { phase, text, node })] } : nothing;
  }),
  FailProvisioning.decidedBy((world, { id, why, hint }) =>
    isRunning(world, id) ? { events: [ProvisioningEnded.of(id, { ending: "failed", why, hint })] } : nothing,
  ),
  SettleProvisioning.decidedBy((world, { id }, { at }) => ({ events: settle(world, id, at) })),
];

/** Success is what the node's own agent reports. */
function settle(world: World, id: string, now: number): readonly DomainEvent[] {
  const row = world.get(provisionings, id)?.row;
  if (row === undefined) return [];
  const isDue = now >= dueOf(row);
  if (row.state !== "running") return isDue ? [ProvisioningForgotten.of(id, {})] : [];
  if (row.node === null) {
    const why = `${row.member}, which alone had the login, has stopped or has lost the other members`;
    return isDue ? [ProvisioningEnded.of(id, { ending: "interrupted", why, hint: againHint })] : [];
  }
  const role = world.get(nodeRoles, row.node)?.row;
  // The row may still be that of an earlier host of this name.
  const report = role?.incarnation === world.get(agents, row.node)?.row.incarnation ? role?.report : null;
  if (report?.state === "installed") {
    const why = `node ${row.node} is on duty, with ${row.role} ${report.installed?.version ?? ""}`;
    return [ProvisioningEnded.of(id, { ending: "done", why, hint: "" })];
  }
  if (report?.state !== "failed" && !isDue) return [];
  const why = `${row.node} has joined, but has not installed its role: ${report?.why ?? "its agent has not reported"}`;
  const hint = `its agent goes on by itself; see: aether bundle status ${row.node}`;
  return [ProvisioningEnded.of(id, { ending: "failed", why, hint })];
}

export const provisioningController: Controller = {
  name: "provisionings",
  reconcile: (world, wakeup, now) =>
    reviewEach(world, wakeup, [provisionings], (id) =>
      settle(world, id, now).length > 0 ? [SettleProvisioning.of(id, {})] : [],
    ),
};
