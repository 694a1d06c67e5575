/**
 * The rules of databases (docs/internals/storage.md). An agent names a database that its view lacks in its own report. The leader
 * makes the row, and keeps its node and its terms in step with the volume and the policy. From then on the node sends receipts for the row.
 */
import { agents } from "../../cluster/agent/state.ts";
import { supports } from "../../cluster/cluster/state.ts";
import { isSettled } from "../../cluster/generation/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, type DecideContext, type Decision } from "../../kernel/command.ts";
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { usersOfVolume } from "../failover/volume-failover.ts";
import { volumes } from "../volume/state.ts";
import { ReportDatabase, ReviewDatabase } from "./commands.ts";
import { DatabaseAssigned, DatabaseForgotten, DatabaseFound, DatabaseReported } from "./events.ts";
import { canBeCopied, engineNames, type Database } from "./kinds.ts";
import { databases } from "./state.ts";
import { findLogTerms } from "./terms.ts";

export const databaseRules = [
  ReportDatabase.decidedBy(decideReceipt),
  ReviewDatabase.decidedBy((world, { id }) => ({ events: reviewDatabase(world, id) })),
];

export const databaseController: Controller = {
  name: "databases",
  reconcile(world, wakeup) {
    const review = (id: string) => (reviewDatabase(world, id).length > 0 ? [ReviewDatabase.of(id, {})] : []);
    const reviewFound = (node: string) => listFound(world, node).flatMap(({ volume }) => review(volume));
    return [...reviewEach(world, wakeup, [agents], reviewFound), ...reviewEach(world, wakeup, [databases], review)];
  },
};

/** A receipt that does not count is ignored, not refused. */
function decideReceipt(world: World, { id, stamp, state }: typeof ReportDatabase.Type, { actor }: DecideContext): Decision {
  const row = world.get(databases, id)?.row;
  if (row?.node !== actor.name || !isNewer(stamp, row.stamp ?? undefined)) return nothing;
  if ("isGone" in state) return { events: [DatabaseForgotten.of(id, {})] };
  // An agent sends its receipt again whenever the row's view changes, which a report itself can cause.
  return isSameJson({ ...row, ...state }, row) ? nothing : { events: [DatabaseReported.of(id, { stamp, state })] };
}

function reviewDatabase(world: World, id: string): readonly DomainEvent[] {
  // After a recovery the volume's node is not certain until all agents have reported.
  if (!supports(world, "databases") || !isSettled(world)) return [];
  const row = world.get(databases, id)?.row;
  const volume = world.get(volumes, id)?.row;
  if (volume?.wanted !== "kept") return row === undefined ? [] : [DatabaseForgotten.of(id, {})];
  const { node } = volume;
  // A new host of the node's name lacks the data, so it gets no key until the volume has a user there.
  const keepsHost = row?.node === node && usersOfVolume(world, id).length === 0;
  const incarnation = keepsHost ? row.incarnation : (world.get(agents, node)?.row.incarnation ?? 0);
  // Only the volume's own node is believed, because the row gives it the key of a repository.
  const database = row?.database ?? findReported(world, node, id);
  if (database === undefined) return [];
  const assignment = { node, incarnation, terms: canBeCopied(database) ? findLogTerms(world, id, row?.terms ?? null) : null };
  if (row !== undefined) {
    const isCurrent = isSameJson(assignment, { node: row.node, incarnation: row.incarnation, terms: row.terms });
    return isCurrent ? [] : [DatabaseAssigned.of(id, assignment)];
  }
  return [DatabaseFound.of(id, { database }), DatabaseAssigned.of(id, assignment)];
}

const listFound = (world: World, node: string) => world.get(agents, node)?.row.report?.state.foundDatabases ?? [];

function findReported(world: World, node: string, id: string): Database | undefined {
  const found = listFound(world, node).find(({ volume }) => volume === id);
  const engine = engineNames.find((name) => name === found?.engine);
  return found && engine && { engine, version: found.version, path: found.path };
}
