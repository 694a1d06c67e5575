/** The rows of rollouts (docs/internals/maintenance.md). The work itself is in an operation's rows. */
import { hash } from "node:crypto";
import { canonicalJson } from "../../kernel/canonical-json.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Profile } from "../../kernel/labels.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { DeployedSystem, HostDeployment } from "../../metal/objects/host-deployment.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { hasLabels } from "../../workloads/pool/state.ts";
import type { OperationEnd, Outcome } from "../operation/events.ts";
import { targets } from "../operation/state.ts";
import type { Direction, NodeSystemEvent, Pin, RolloutEvent } from "./events.ts";
import type { SystemReport } from "./protocol.ts";

export interface RolloutRecord {
  readonly operation: string;
  readonly direction: Direction;
  readonly system: string;
  readonly label: string;
  readonly total: number;
  readonly done: number;
  readonly by: string;
  readonly at: number;
  readonly end: OperationEnd | null;
  readonly why: string;
}

/** One for each host deployment that a person has asked to roll out. The id is its name. */
export interface RolloutRow {
  /** The deployment's revision that the person asked for. A restore may bring another revision, and then nothing starts by itself. */
  readonly revision: string;
  readonly by: string;
  readonly since: number;
  /** The log index of the request. The row's own index will not do: it also changes when an operation's end is recorded. */
  readonly index: number;
  /** `following`: nodes that come later get the system by themselves. `halted`: nothing starts without a person. */
  readonly state: "requested" | "rolling" | "following" | "halted";
  /** Newest first. */
  readonly history: readonly RolloutRecord[];
}

export const historyMax = 50;
/** How long a request waits for nodes to say what they run. Nodes that have not said it by then are asked by the step `check`. */
export const reportsMs = 15_000;

/** The index `artifact` finds a rollout that has not ended by the id of its system, which for an image is the artifact's digest. */
export const rollouts: Table<RolloutRow, "artifact"> = {
  name: "rollout",
  indexes: { artifact: ({ history: [last] }) => (last?.end === null ? [last.system] : []) },
  due: ({ state, since }) => (state === "requested" ? since + reportsMs : null),
};

export const revisionOf = (deployment: HostDeployment): string => hash("sha256", canonicalJson(deployment)).slice(0, 16);

export function evolveRollout(row: RolloutRow | undefined, event: RolloutEvent, context: EventContext): RolloutRow | undefined {
  const history = row?.history ?? [];
  const request = { by: context.actor.name, since: context.at, index: context.index };
  switch (event.type) {
    case "RolloutRequested":
      return { ...request, revision: event.revision, state: "requested", history };
    // No node needs a change. When the controller finds that, and not a person, the row keeps the person's request.
    case "RolloutSatisfied":
      return { ...request, ...(context.actor.role === "member" && row), revision: event.revision, state: "following", history };
    case "RolloutStarted": {
      const { type: _type, v: _v, id: _id, revision, ...started } = event;
      const record = { ...started, at: context.at, done: 0, end: null, why: "" };
      return { ...request, by: event.by, revision, state: "rolling", history: [record, ...history].slice(0, historyMax) };
    }
    case "RolloutRecorded": {
      if (row === undefined) throw new Error(`${event.type} of rollout ${event.id}, which does not exist`);
      const { operation, end, done, why } = event;
      const recorded = history.map((record) => (record.operation === operation ? { ...record, end, done, why } : record));
      const isCurrent = history[0]?.operation === operation && (row.state === "rolling" || row.state === "halted");
      // Where every node was skipped, nothing speaks for the system.
      const isProven = recorded.some((one) => one.direction === "forward" && one.system === history[0]?.system && one.done > 0);
      const ended = end === "completed" && history[0]?.direction === "forward" && isProven ? "following" : "halted";
      if (!isCurrent) return { ...row, history: recorded };
      return { ...row, state: end === null ? "rolling" : ended, history: recorded };
    }
    case "RolloutForgotten":
      return undefined;
    default:
      throw foreignEvent("rollout", event);
  }
}

/** One for each node that a host deployment selects. The id is the node's name. */
export interface NodeSystemRow {
  readonly deployment: string;
  /** Of its agent. A reinstalled machine begins with a new row. */
  readonly incarnation: number;
  readonly report: (SystemReport & { readonly stamp: Stamp }) | null;
  /** While a trial is unconfirmed. The node then takes only the instances that can run nowhere else. */
  readonly trialUntil: number | null;
  /** Trials of this system that were not confirmed. */
  readonly attempts: { readonly system: string; readonly count: number } | null;
  /** Its last part in a rollout. */
  readonly last: { readonly system: string; readonly operation: string; readonly outcome: Outcome } | null;
}

export const nodeSystems: Table<NodeSystemRow, "deployment" | "artifact"> = {
  name: "node-system",
  indexes: {
    deployment: (row) => [row.deployment],
    artifact: ({ report }) =>
      report?.driver === "image" ? [...new Set([report.running?.id ?? [], report.previous?.id ?? []].flat())] : [],
  },
};

export const attemptsAt = (row: NodeSystemRow | undefined, system: string): number =>
  row?.attempts?.system === system ? row.attempts.count : 0;

export const isOnTrial = (world: World, node: string): boolean => (world.get(nodeSystems, node)?.row.trialUntil ?? null) !== null;

export const vacateStepName = "vacate";

/** Whether the instances that can move are to leave the node, before it is changed in place (in-place.ts). */
export const isVacating = (world: World, node: string): boolean =>
  world.by(targets, "node", `${node}/active`).some(({ row }) => row.step === vacateStepName);

export function evolveNodeSystem(row: NodeSystemRow | undefined, event: NodeSystemEvent): NodeSystemRow | undefined {
  if (event.type === "NodeSystemAssigned") {
    const { deployment, incarnation } = event;
    const kept = row?.incarnation === incarnation ? row : { report: null, trialUntil: null, attempts: null, last: null };
    return { ...kept, deployment, incarnation };
  }
  if (row === undefined) throw new Error(`${event.type} of node ${event.id}, which no host deployment selects`);
  switch (event.type) {
    case "NodeSystemReported":
      return { ...row, report: { ...event.report, stamp: event.stamp } };
    case "NodeTrialBegun":
      return { ...row, trialUntil: event.until, attempts: { system: event.system, count: attemptsAt(row, event.system) + 1 } };
    case "NodeSystemSettled": {
      const { system, operation, outcome } = event;
      const attempts = outcome === "done" && row.attempts?.system === system ? null : row.attempts;
      const report = outcome === "done" ? afterConfirmation(row.report, system) : row.report;
      return { ...row, report, trialUntil: null, attempts, last: { system, operation, outcome } };
    }
    case "NodeSystemReleased":
      return undefined;
    default:
      throw foreignEvent("node-system", event);
  }
}

/** The agent's own report may come after the rollout's end, and a rollback that is planned before it would miss the node. */
function afterConfirmation(report: NodeSystemRow["report"], system: string): NodeSystemRow["report"] {
  if (report === null || report.running?.id === system) return report;
  const running = report.previous?.id === system ? report.previous : { id: system, label: system };
  return { ...report, running, previous: report.driver === "packages" ? null : report.running, drift: [], driftCount: 0 };
}

/** The id is the node's name. A pin outlasts a reinstallation. */
export const pins: Table<Pin, "artifact"> = {
  name: "node-pin",
  indexes: { artifact: ({ artifact }) => (artifact === null ? [] : [artifact]) },
};

/** Other than an image's or a role bundle's, an id is the digest of the text that names the system. */
export function systemIdOf(system: DeployedSystem): string {
  if ("digest" in system) return system.digest;
  const source =
    system.driver === "packages" ? canonicalJson(system.packages) : (system.storePath ?? `${system.flake}#${system.attribute}`);
  return `${system.driver}:${hash("sha256", source).slice(0, 32)}`;
}

/** The id of the system that a machine was installed with. `installed` is an image's digest or FLAKE#ATTRIBUTE. */
export function installedIdOf(installed: string): string {
  const [flake = "", attribute] = installed.split("#");
  return attribute === undefined ? installed : systemIdOf({ driver: "nixos", flake, attribute });
}

type Named = readonly [name: string, deployment: HostDeployment];

/** Where several select a node, the one with the most conditions has it; among those, the first by name. */
export const byPrecedence = (deployments: Iterable<Named>): readonly Named[] =>
  [...deployments].toSorted(([a, first], [b, second]) => conditionsOf(second) - conditionsOf(first) || (a < b ? -1 : 1));

const conditionsOf = ({ classes, pool, labels }: HostDeployment): number =>
  Number(classes.length > 0) + Number(pool !== undefined) + Object.keys(labels).length;

/** `pool`: the one that the node is in. */
export const selects = (deployment: HostDeployment, profile: Profile, pool: string): boolean =>
  (deployment.classes.length === 0 || deployment.classes.includes(profile.class)) &&
  (deployment.pool === undefined || deployment.pool === pool) &&
  hasLabels(profile.labels, deployment.labels);

/** Whether the node is meant to run this artifact, or a rollout of its deployment brings it. Only then may its agent read it. */
export function mayReadSystem(world: World, node: string, digest: string): boolean {
  const name = world.get(nodeSystems, node)?.row.deployment;
  if (name === undefined) return false;
  const system = world.get(hostDeployments, name)?.row.system;
  return (
    (system?.driver === "image" && system.digest === digest) ||
    world.get(pins, node)?.row.artifact === digest ||
    world.by(rollouts, "artifact", digest).some(({ id }) => id === name)
  );
}
