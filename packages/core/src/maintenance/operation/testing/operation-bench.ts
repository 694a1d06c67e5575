/** Members, and agents that drain when asked and answer orders as the test says. For the tests of the runner and of kinds. */
import { agentController } from "../../../cluster/agent/controller.ts";
import { AgentAdmitted, AgentEvacuated, AgentJoined } from "../../../cluster/agent/events.ts";
import { agents, type AgentRow } from "../../../cluster/agent/state.ts";
import { members } from "../../../cluster/member/state.ts";
import { clusterDomain } from "../../../cluster/nouns.ts";
import type { Command, Decision, Rejection } from "../../../kernel/command.ts";
import type { Controller } from "../../../kernel/controller.ts";
import { entryBytesMax, type DomainEvent, type Identity } from "../../../kernel/event.ts";
import { defaultProfile } from "../../../kernel/labels.ts";
import { makePlainWorld, type PlainWorld } from "../../../kernel/testing/plain-world.ts";
import { makeRegistry, type Registry } from "../../../kernel/registry.ts";
import { operationCatalog, registry } from "../../../registry.ts";
import { memberOf, operator, readyCluster, type Done } from "../../../testing/rules-bench.ts";
import { PlacementForgotten } from "../../../workloads/placement/events.ts";
import { placements } from "../../../workloads/placement/state.ts";
import { disruptionController } from "../../disruption/decide.ts";
import { withDrainsFollowed } from "../follow-receipt.ts";
import type { Kind } from "../kind.ts";
import { operationNouns } from "../nouns.ts";
import { findOperation, type Catalog } from "../operation.ts";
import type { OrderReceipt, OrderView } from "../agent-order.ts";
import { startOperation, type OperationRequest } from "../wave-plan.ts";
import type { OperationAnswer } from "../routes.ts";
import { showOperation } from "../show.ts";
import { operations, targetId, targets } from "../state.ts";
import { ordersFor } from "../view.ts";
import { guards } from "../../../guards.ts";
import { withGuards } from "../../../kernel/guard.ts";
import type { DecideContext } from "../../../kernel/command.ts";

export type Answer = Omit<OrderReceipt, "operation" | "step" | "attempt">;
export const operationId = "0000abcd";
const n1 = memberOf("n1");

export class OperationBench {
  readonly world: PlainWorld;
  readonly catalog: Catalog;
  /** Those that run in each round. Add your own. */
  readonly controllers: Controller[];
  now = 1_000;
  /** What a node does with its order, in each round in which it has one. Null: it says nothing. */
  answer: (node: string, order: OrderView) => Answer | null = () => ({ outcome: "done" });
  /** Called after each entry. */
  onEntry: (events: readonly DomainEvent[]) => void = () => {};
  /** They never finish their drain. */
  readonly stuck = new Set<string>();
  readonly boots = new Map<string, number>();
  readonly #registry: Registry;
  /** "noun/id" of what has changed since the last round. */
  #changed = new Set<string>();
  #sequence = 0;

  /** Agents named n1 to n3 are on the members. `kinds` are added to the registered ones. */
  constructor(names: readonly string[], kinds: readonly Kind[] = [], memberCount = 3) {
    this.catalog = { ...operationCatalog, kinds: [...new Set([...kinds, ...operationCatalog.kinds])] };
    const own = operationNouns(this.catalog);
    const followed = clusterDomain.nouns
      .filter(({ name }) => name === agents.name)
      .map((noun) => withDrainsFollowed(this.catalog.kinds, noun));
    const replaced = [...own, ...followed.map((noun) => withGuards(guards, () => registry, noun))];
    this.#registry = makeRegistry(registry.nouns.map((noun) => replaced.find(({ name }) => name === noun.name) ?? noun));
    this.controllers = [...own.flatMap(({ controller }) => controller ?? []), agentController, disruptionController];
    this.world = makePlainWorld(this.#registry);
    for (const entry of readyCluster(memberCount).entries) this.apply(entry);
    for (const name of names) this.join(name);
  }

  join(name: string, labels: Readonly<Record<string, string>> = {}): void {
    const joined = { key: "ab".repeat(32), token: "ab".repeat(6), profile: { ...defaultProfile, labels }, address: "192.0.2.7" };
    this.apply([AgentJoined.of(name, joined), AgentAdmitted.of(name, {})]);
    this.boots.set(name, 0);
    this.report(name);
  }

  apply(events: readonly DomainEvent[], actor: Identity = operator): void {
    if (events.length === 0) return;
    if (JSON.stringify(events).length > entryBytesMax) throw new Error("the entry is too large");
    for (const event of events) this.#registry.event(event.type)?.parse(event);
    this.world.apply(events, { actor, at: this.now });
    for (const { type, id } of events) this.#changed.add(`${this.#registry.nounOf(type)?.name}/${id}`);
    this.onEntry(events);
  }

  try(input: Command, actor: Identity = operator): Done | Rejection {
    const type = this.#registry.command(input.type);
    if (type?.roles.includes(actor.role) !== true) throw new Error(`${actor.role} cannot issue ${input.type}`);
    const command = type.parse(input);
    if ("rejected" in command) throw new Error(JSON.stringify(command));
    const bits = (++this.#sequence).toString(16).padStart(8, "0").repeat(4);
    return this.#commit(type.decide(this.world, command, this.contextOf(actor, bits)), actor);
  }

  contextOf(actor: Identity, bits: string): DecideContext {
    return { actor, at: this.now, bits };
  }

  must(input: Command, actor: Identity = operator): Done {
    const decision = this.try(input, actor);
    if ("rejected" in decision) throw new Error(`${input.type} was refused: ${decision.message}`);
    return decision;
  }

  /** Without `targets`: on all agents. */
  start<S, P>(
    kind: Kind<S, P>,
    request: Partial<OperationRequest<S, P>> & { readonly spec: S },
    id = operationId,
  ): Done | Rejection {
    const all = Array.from(this.boots.keys(), (node) => ({ node }));
    return this.#commit(startOperation(this.world, kind, id, { targets: all, ...request }), operator);
  }

  agent = (name: string): AgentRow => this.world.get(agents, name)?.row as AgentRow;

  /** A silent agent does nothing in a round. */
  contact(name: string, contact: "reachable" | "suspected" | "lost"): void {
    this.try({ type: "RecordAgentContact", id: name, contact, names: [name], asOf: this.world.index }, n1);
  }

  reboot(name: string): void {
    this.boots.set(name, (this.boots.get(name) ?? 0) + 1);
    this.report(name);
  }

  show(id = operationId): OperationAnswer {
    const operation = findOperation(this.world, this.catalog, id);
    if (operation === undefined) throw new Error(`there is no operation ${id}`);
    return showOperation({ world: this.world, operation, now: this.now });
  }

  /** For each target: "NODE STATE DUTY", with the step for the state of one that is under way. */
  nodes = (id = operationId): string[] =>
    this.show(id).targets.map(({ node, state, step }) => {
      const duty = this.world.get(agents, node)?.row.duty ?? "-";
      return `${node} ${state === "active" || state === "preparing" ? step : state} ${duty}`;
    });

  /** One pass of each controller, and then each node acts once. */
  round(ms = 1_000): void {
    const { world } = this;
    this.now += ms;
    const changed = this.#changed;
    const due = world.due(this.now);
    this.#changed = new Set();
    for (const controller of this.controllers) {
      for (const command of controller.reconcile(world, { changed, due, sweep: false }, this.now)) this.must(command, n1);
    }
    for (const { id, row } of [...world.all(members)]) if (row.duty === "draining") this.try({ type: "CompleteDrain", id }, n1);
    // A drain's end begins the next step at once, so it too comes a round later.
    for (const { id, row, at } of world.by(agents, "has", "unavailable"))
      if (row.duty === "draining" && at < this.now) this.#drain(id);
    for (const { id } of world.by(operations, "is", "open"))
      for (const state of ["preparing", "active"])
        // The receipt of a changed node ends its step at once, so it comes a round later: a test can see every step.
        for (const { row } of world.by(targets, "state", `${id}/${state}`))
          if (!row.hasChanged || row.since < this.now) this.#obey(row.node);
  }

  /** Default: until no operation is open. */
  until(holds = (): boolean => this.world.countBy(operations, "is", "open") === 0, roundsMax = 1_000, ms = 1_000): void {
    for (let left = roundsMax; !holds(); left--) {
      const open = () =>
        this.world.by(operations, "is", "open").map(({ id }) => [this.show(id).blocker, this.nodes(id).slice(0, 20)]);
      if (left === 0) throw new Error(`it is stuck: ${JSON.stringify(open())}`);
      this.round(ms);
    }
  }

  stamp = (name: string) => ({
    epoch: { generation: 1, index: ++this.#sequence },
    boot: `boot-${this.boots.get(name)}`,
    sequence: 1,
  });

  /** The agent's receipt for its own row. */
  report(name: string, more: object = {}): void {
    const { duty, since } = this.agent(name);
    const obeys = duty === "draining" && !this.stuck.has(name) ? since.index : null;
    const state = { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys, ...more };
    this.try({ type: "ReportAgent", id: name, stamp: this.stamp(name), state }, { name, role: "agent" });
    const { handover } = this.agent(name);
    if (handover !== null) this.must({ type: "CompleteHandover", id: name, since: handover }, n1);
  }

  #commit(decision: Decision, actor: Identity): Done | Rejection {
    if (!("rejected" in decision)) this.apply(decision.events, actor);
    return decision;
  }

  #drain(name: string): void {
    if (this.agent(name).contact !== "reachable") return;
    const stopped = this.world.by(placements, "node", name).map(({ id }) => PlacementForgotten.of(id, {}));
    if (this.agent(name).evacuating) this.apply([...stopped, AgentEvacuated.of(name, {})]);
    this.report(name);
  }

  #obey(node: string): void {
    for (const kind of this.catalog.kinds) {
      const [order] = ordersFor(this.world, kind, node);
      const role = kind.executor ?? "agent";
      const answer = order && (role === "member" || this.agent(node).contact === "reachable") && this.answer(node, order);
      if (!answer) continue;
      const { operation, step, attempt } = order;
      const state = { operation, step, attempt, ...answer };
      this.must({ type: "ReportTarget", id: targetId(operation, node), stamp: this.stamp(node), state }, { name: node, role });
    }
  }
}
