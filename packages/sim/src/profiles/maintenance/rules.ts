/** What must hold of rollouts: between the entries of the log, and between the log and what the hosts really run. Rows are scanned. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { members } from "@aether/core/internal/cluster/member/state";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { World } from "@aether/core/internal/kernel/world";
import { operationStopped } from "@aether/core/internal/maintenance/operation/conditions";
import type { OperationEvent, TargetEvent } from "@aether/core/internal/maintenance/operation/events";
import { operations, targets, type OperationRow, type TargetRow } from "@aether/core/internal/maintenance/operation/state";
import type { RolloutEvent } from "@aether/core/internal/maintenance/rollout/events";
import type { RolloutSpec } from "@aether/core/internal/maintenance/rollout/kind";
import type { RolloutOrder } from "@aether/core/internal/maintenance/rollout/protocol";
import { nodeSystems } from "@aether/core/internal/maintenance/rollout/state";
import { hold } from "../../checks/violation.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import type { Host } from "./host.ts";

type Event = OperationEvent | TargetEvent | RolloutEvent;

/** The reason of each rollout that a person starts. */
export const byHand = "by hand";

export const targetsOf = (rows: World, operation: string): readonly TargetRow[] =>
  [...rows.all(targets)].flatMap(({ row }) => (row.operation === operation ? row : [])).toSorted((a, b) => a.rank - b.rank);

/** The host that has this node's name now. */
export const findHost = (rows: World, hosts: readonly Host[], node: string): Host | undefined =>
  hosts.find(({ simHost }) => simHost.key === rows.get(agents, node)?.row.key && !simHost.retired);

/** The operation whose drain the node is in. */
function findDrainer(rows: World, node: string): string | undefined {
  const agent = rows.get(agents, node)?.row;
  const member = rows.get(members, node)?.row;
  const { duty, reason = "" } = (agent?.revoked === false && !agent.left ? (member ?? agent) : undefined) ?? {};
  return duty === "draining" || duty === "decommissioned" ? /^operation (\w+)$/.exec(reason)?.[1] : undefined;
}

const isOver = ({ state }: TargetRow): boolean => state === "done" || state === "skipped";

export class RolloutRules {
  readonly #scene: Scene;
  readonly #hosts: readonly Host[];
  /** The operations that have had a failure, a stop or a pause since they were last resumed. */
  readonly #halted = new Set<string>();
  /** The unavailable nodes and the active targets before the entry that is being checked. */
  #unavailable: readonly string[] = [];
  #active: readonly string[] = [];
  /**
   * Whether the cluster may start a rollout by itself: since the last one was requested, one has completed, or was asked for, or was found
   * needless.
   */
  #mayStart = false;

  constructor(scene: Scene, hosts: readonly Host[]) {
    this.#scene = scene;
    this.#hosts = hosts;
  }

  committed(all: readonly DomainEvent[]): void {
    const { rows } = this.#scene;
    if (!all.some(({ type }) => /^(Agent(?!Reported)|Node(?!System)|Target(?!Reported)|Operation|Rollout)/.test(type))) return;
    const events = all as readonly Event[];
    for (const event of events) this.#note(event);
    const unavailable = this.#findUnavailable();
    for (const event of events) {
      if (event.type === "TargetStepBegun" && event.state === "active") this.#stepBegun(event.id, event.step, unavailable);
      else if (event.type === "TargetEnded") this.#targetEnded(this.#target(event.id));
      else if (event.type === "OperationEnded") this.#operationEnded(event.id, event.as);
    }
    this.#unavailable = unavailable;
    this.#active = [...rows.all(targets)].flatMap(({ id, row }) => (row.state === "active" ? id : []));
    for (const { id } of rows.all(agents)) this.#checkDrain(id);
  }

  /** Called when a new system has just begun to run. Checks the number of hosts on trial now, and later that this trial has ended in time. */
  onTrial(host: Host, { system, confirmWithinMs }: RolloutOrder): void {
    const { rows, cluster } = this.#scene;
    const { simHost, note } = host;
    const operation = note?.operation ?? "";
    const usesBudget = (other: Host): boolean =>
      other.isOnTrial &&
      other.note?.operation === operation &&
      findHost(rows, this.#hosts, other.simHost.name) === other &&
      rows.get(agents, other.simHost.name)?.row.duty !== "shutting-down" &&
      !["skipped", "needs-operator"].includes(this.#target(`${operation}/${other.simHost.name}`).state);
    const onTrial = this.#hosts.filter(usesBudget).map((other) => other.simHost.label);
    hold(onTrial.length <= this.#operation(operation).policy.maxUnavailable, "no more hosts are on trial than the budget", () =>
      onTrial.join(),
    );
    // A hang ends only by a reset. A commit that has begun has given up the way back.
    const isLate = (): boolean =>
      host.running === system.id &&
      host.confirmed !== system.id &&
      host.hangsSince === null &&
      host.note?.beganOn === note?.beganOn &&
      simHost.diskFault === null &&
      !["confirming", "reverting"].includes(host.note?.phase ?? "");
    simHost.at(simHost.now() + confirmWithinMs + 1_000, () =>
      cluster.observe(() => hold(!isLate(), "an unconfirmed trial ends in its time", () => `${simHost.label} runs ${system.id}`)),
    );
  }

  onConfirm({ simHost, running, confirmed, fault }: Host): void {
    hold(running !== confirmed, "only a system that runs is confirmed", () => simHost.label);
    hold(fault === undefined, "a bad system is never confirmed", () => `${running} is ${fault} on ${simHost.label}`);
  }

  /** Tracks `#halted` and `#mayStart`, and checks that a requested rollout was allowed to start. */
  #note(event: Event): void {
    const [operation = ""] = event.id.split("/");
    const isFailure =
      event.type === "TargetTurnedBack" || (event.type === "TargetEnded" && ["failed", "needs-operator"].includes(event.outcome));
    if (isFailure || event.type === "OperationStopped" || event.type === "OperationPaused") this.#halted.add(operation);
    if (event.type === "OperationResumed") this.#halted.delete(operation);
    if (event.type === "OperationRequested") {
      hold(this.#mayStart || event.reason === byHand, "a stopped rollout does not start again by itself", () => operation);
      this.#mayStart = false;
    }
    const isCompleted = event.type === "OperationEnded" && event.as === "completed";
    if (isCompleted || event.type === "RolloutRequested" || event.type === "RolloutSatisfied") this.#mayStart = true;
  }

  #stepBegun(id: string, step: string, unavailable: readonly string[]): void {
    const { rows } = this.#scene;
    const { operation, node, wave } = this.#target(id);
    const { policy, approved } = this.#operation(operation);
    const all = targetsOf(rows, operation);
    // This is the target's first step, with which it begins to use the budget.
    const begins = !this.#active.includes(id);
    if (begins || step === "trial") {
      hold(!this.#halted.has(operation), "no trial begins after a failure or a pause", () => `${step} of ${id}`);
      hold(!policy.approval || approved !== null, "no trial begins before its approval", () => id);
    }
    const { activation } = this.#operation(operation).spec as RolloutSpec;
    if (step === "trial" && activation === "reboot")
      hold(rows.get(agents, node)?.row.duty === "decommissioned", "a reboot begins on a drained node", () => id);
    if (activation === "switch") hold(!step.startsWith("drain"), "a switch drains no node", () => `${step} of ${id}`);
    if (!begins) return;
    const active = all.filter(({ state }) => state === "active").map((one) => one.node);
    // An unavailable node counts if it is a target that was not skipped, or is no target but has a system on record.
    const usesBudget = (name: string): boolean => {
      const state = all.find((one) => one.node === name)?.state;
      return state === undefined ? rows.get(nodeSystems, name) !== undefined : state !== "skipped";
    };
    const down = new Set([...active, ...unavailable.filter(usesBudget)]);
    if (down.size > active.length) this.#scene.count("begunBesideOthersDown");
    if (active.length > 1) this.#scene.count("begunTogether");
    hold(
      // A node that was unavailable already may begin even beyond the budget, since that takes no further node down.
      active.length <= policy.maxUnavailable && (down.size <= policy.maxUnavailable || this.#unavailable.includes(node)),
      "never more are down than the budget",
      () => `${id} begins, with ${[...down].join()} down and a budget of ${policy.maxUnavailable}`,
    );
    const early = all.find((one) => one.wave < wave && !isOver(one));
    hold(early === undefined, "a wave begins after the one before", () => `${id} before ${early?.node}`);
    if (rows.get(members, node) === undefined) return;
    this.#scene.count("membersBegun");
    hold(active.length === 1, "members go one at a time", () => active.join());
  }

  #targetEnded({ operation, node, state, params, incarnation, hasChanged }: TargetRow): void {
    const { rows } = this.#scene;
    const host = rows.get(agents, node)?.row.incarnation === incarnation ? findHost(rows, this.#hosts, node) : undefined;
    if (host === undefined) return;
    const system = (this.#operation(operation).spec as RolloutSpec).systems[Number(params ?? 0)]?.id;
    const why = (): string => `${host.simHost.label} is ${state}: it runs ${host.running}, and has confirmed ${host.confirmed}`;
    if (state === "done") hold(host.confirmed === system && !host.isOnTrial, "a node that is done has confirmed its system", why);
    if (state === "rolled-back")
      hold(
        !host.isOnTrial && (host.confirmed !== system || host.note?.from === system),
        "a node that went back runs its old system",
        why,
      );
    if (state === "done" || state === "rolled-back")
      hold(findDrainer(rows, node) === undefined, "a node that is well is back on duty", why);
    if (state === "failed") hold(!hasChanged, "a node that has only failed was not changed", why);
  }

  #operationEnded(operation: string, as: string): void {
    const { rows } = this.#scene;
    const all = targetsOf(rows, operation);
    const forgotten = as === "completed" ? all.find((one) => !isOver(one)) : undefined;
    hold(forgotten === undefined, "no machine is forgotten", () => `${operation} is completed, and ${forgotten?.node} is not`);
    for (const { node, state, hasOrder, isDown } of all) {
      const isHeld = state === "active" || hasOrder || isDown || (rows.get(nodeSystems, node)?.row.trialUntil ?? null) !== null;
      hold(!isHeld, "an operation that has ended holds nothing", () => `${operation} holds ${node}`);
    }
  }

  /**
   * A node may stay drained by an operation that has ended only if somebody knows of it: in that operation or a later one, a person has
   * skipped the node, or the operation is still open, or an alert names it.
   */
  #checkDrain(node: string): void {
    const { rows } = this.#scene;
    const drainer = findDrainer(rows, node);
    if (drainer === undefined || this.#operation(drainer).ended === null) return;
    const { index } = this.#operation(drainer).requested;
    const isTold = [...rows.all(operations)].some(({ id, row }) => {
      const state = row.requested.index < index ? undefined : rows.get(targets, `${id}/${node}`)?.row.state;
      if (state === undefined) return false;
      return state === "skipped" || row.ended === null || operationStopped.check(row, id, rows, row.ended.at) !== null;
    });
    this.#scene.count("drainsLeft");
    hold(isTold, "no drain is left behind untold", () => `${node}, by operation ${drainer}`);
  }

  #findUnavailable(): readonly string[] {
    const { rows } = this.#scene;
    const living = [...rows.all(agents)].filter(({ row }) => !row.left && !row.revoked && row.key !== null);
    return [...living, ...rows.all(members)].flatMap(({ id, row }) =>
      row.duty === "on-duty" && row.contact === "reachable" ? [] : id,
    );
  }

  #operation = (id: string): OperationRow => this.#scene.rows.get(operations, id)?.row as OperationRow;
  #target = (id: string): TargetRow => this.#scene.rows.get(targets, id)?.row as TargetRow;
}
