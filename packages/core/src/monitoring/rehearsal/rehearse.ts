/**
 * Says what the loss of nodes would do (docs/internals/monitoring.md). It asks the nodes for bids once, and then plays each loss in a
 * turn of its own, because a draft needs a world that stands still.
 */
import { agents } from "../../cluster/agent/state.ts";
import { joinedMembers } from "../../cluster/member/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import { listBackupNeeds } from "../../workloads/placement/backup-needs.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { placements } from "../../workloads/placement/state.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { playLoss } from "./aftermath.ts";
import { assessLoss, indexDependents } from "./assess-loss.ts";
import type { Bids } from "./play-scheduler.ts";
import type { Loss, Rehearsal } from "./routes.ts";
import { findSubject, type Subject } from "./subjects.ts";
import { machineLabelsOf } from "../../cluster/agent/machine-labels.ts";

export interface RehearsalPorts {
  readonly registry: Registry;
  readonly world: World;
  readonly now: number;
  readonly askForBids: (names: readonly string[], needs: readonly string[]) => Promise<Bids["answers"]>;
  /** Lets the member do its other work. */
  readonly nextTurn: () => Promise<unknown>;
}

const limits = {
  bidders: 256,
  needs: 1_000,
  /** Of one loss. */
  lostNodes: 200,
  lostInstances: 5_000,
  /** Of one request. */
  losses: 500,
  outcomes: 5_000,
  effort: 1_000_000,
  rowsInTurn: 500,
};

/** `selectors` are names of nodes and `LABEL=VALUE`. With none, each node is lost alone. */
export async function rehearse(ports: RehearsalPorts, selectors: readonly string[]): Promise<Rehearsal | Rejection> {
  const { registry, world, now } = ports;
  const scenarios = listScenarios(world, selectors);
  if ("rejected" in scenarios) return scenarios;
  const { subjects, needs } = await readSubjects(ports);
  const bids = await collectBids(ports, subjects.length === 0 ? [] : listNodes(world), needs);
  const dependents = indexDependents(subjects);

  const zones = selectors.flatMap((selector) => /^zone=(.+)$/.exec(selector)?.[1] ?? []);
  const losses: Loss[] = [];
  const untried: string[] = [];
  const applications = new Set(subjects.map(({ application }) => application));
  let effort = 0;
  let outcomes = 0;
  for (const nodes of scenarios) {
    if (effort > limits.effort || outcomes > limits.outcomes || losses.length >= limits.losses || isTooLarge(world, nodes)) {
      untried.push(...nodes);
      continue;
    }
    await ports.nextTurn();
    const aftermath = { ...playLoss(registry, world, nodes, bids, now), zones };
    const loss = assessLoss(aftermath, subjects, dependents, now);
    losses.push(loss);
    for (const { application } of loss.outcomes) applications.add(application);
    effort += aftermath.plays.reduce((sum, play) => sum + play.effort, subjects.length);
    outcomes += loss.outcomes.length;
  }
  return { at: now, applications: [...applications].toSorted(), losses, untried };
}

/** Members come first, so that a limit leaves none of them untried. */
function listNodes(world: World): readonly string[] {
  const ofMembers = joinedMembers(world).map(({ name }) => name);
  return [...new Set([...ofMembers.toSorted(), ...world.by(agents, "standing", "active").map(({ id }) => id)])];
}

function listScenarios(world: World, selectors: readonly string[]): readonly (readonly string[])[] | Rejection {
  const nodes = listNodes(world);
  if (selectors.length === 0) return nodes.map((node) => [node]);
  const labelsOf = (node: string): readonly string[] =>
    Object.entries({ ...machineLabelsOf(world, node), ...world.get(agents, node)?.row.profile.labels }).map((pair) =>
      pair.join("="),
    );
  const pairs = nodes.flatMap((node) => [node, ...labelsOf(node)].map((selector) => ({ node, selector })));
  const bySelector = Map.groupBy(pairs, ({ selector }) => selector);
  const unmatched = selectors.find((selector) => !bySelector.has(selector));
  if (unmatched !== undefined) {
    const message = unmatched.includes("=") ? `no node has the label ${unmatched}` : `there is no node ${unmatched}`;
    return reject("not_found", message, "see: aether node list -o wide");
  }
  const chosen = [...new Set(selectors)].flatMap((selector) => bySelector.get(selector) ?? []);
  return [[...new Set(chosen.map(({ node }) => node))].toSorted()];
}

const isTooLarge = (world: World, nodes: readonly string[]): boolean =>
  nodes.length > limits.lostNodes ||
  nodes.reduce((sum, node) => sum + world.countBy(placements, "node", node), 0) > limits.lostInstances;

async function readSubjects({ world, nextTurn }: RehearsalPorts) {
  const subjects: Subject[] = [];
  const needs = new Set<string>();
  let rows = 0;
  for (const workload of world.all(workloads)) {
    const { id, row } = workload;
    const subject = findSubject(world, workload);
    if (subject !== undefined) subjects.push(subject);
    const instances = world.countBy(placements, "workload", id);
    if (instances > 0) for (const need of [...needsIn(world, row.spec, id), ...listBackupNeeds(world, row.spec)]) needs.add(need);
    rows += 1 + instances;
    if (rows < limits.rowsInTurn) continue;
    rows = 0;
    await nextTurn();
  }
  return { subjects, needs: [...needs].slice(0, limits.needs) };
}

async function collectBids(
  { world, askForBids }: RehearsalPorts,
  nodes: readonly string[],
  needs: readonly string[],
): Promise<Bids> {
  const available = nodes.flatMap((node) => findCandidate(world, node) ?? []).filter(({ unavailable }) => unavailable === null);
  // The pools take turns, so that a large one does not use up the limit.
  const asked = [...Map.groupBy(available, ({ pool }) => pool).values()]
    .flatMap((ofPool) => ofPool.map(({ name }, turn) => ({ name, turn })))
    .toSorted((one, other) => one.turn - other.turn)
    .slice(0, limits.bidders)
    .map(({ name }) => name);
  return { answers: await askForBids(asked, needs), needs, unasked: available.length - asked.length };
}
