/** One machine, its facts and its node as they would be after the events so far. So one entry can take several steps. */
import type { AgentEvent } from "../../cluster/agent/events.ts";
import { agents, evolveAgent, type AgentRow } from "../../cluster/agent/state.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import type { MachineInventory } from "../hardware/inventory.ts";
import type { DecideContext } from "../../kernel/command.ts";
import type { DomainEvent, EventContext } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import type { MachineEvent } from "./events.ts";
import { evolveMachine } from "./evolve.ts";
import { latestInventory, type InventoryEvent } from "./inventories.ts";
import { machines, type MachineRow } from "./state.ts";

export class MachineTx {
  readonly events: DomainEvent[] = [];
  /** Without the transaction's events. */
  readonly world: World;
  readonly id: string;
  readonly now: number;
  readonly bits: string;
  readonly #context: EventContext;
  readonly #agents = new Map<string, AgentRow | undefined>();
  #row: MachineRow | undefined;
  #facts: MachineInventory | undefined;

  constructor(world: World, id: string, { at, actor, bits }: DecideContext) {
    this.world = world;
    this.id = id;
    this.now = at;
    this.bits = bits;
    this.#context = { index: Number.MAX_SAFE_INTEGER, at, actor };
    this.#row = world.get(machines, id)?.row;
  }

  /** For readers and controllers, which only ask what would happen. */
  static toRead(world: World, id: string, now: number): MachineTx {
    return new MachineTx(world, id, { at: now, actor: { name: "", role: "member" }, bits: "" });
  }

  get row(): MachineRow {
    if (this.#row === undefined) throw new Error(`there is no machine ${this.id}`);
    return this.#row;
  }

  get facts(): MachineInventory | undefined {
    return (this.#facts ??= latestInventory(this.world, this.id, this.row));
  }

  get cluster(): string {
    return theCluster(this.world)?.row.clusterId ?? "";
  }

  /** "role:name". */
  get actor(): string {
    return `${this.#context.actor.role}:${this.#context.actor.name}`;
  }

  agentNamed(name: string): AgentRow | undefined {
    return this.#agents.has(name) ? this.#agents.get(name) : this.world.get(agents, name)?.row;
  }

  add(...events: readonly MachineEvent[]): void {
    for (const event of events) this.#row = evolveMachine(this.#row, event, this.#context);
    this.events.push(...events);
  }

  addForAgent(...events: readonly AgentEvent[]): void {
    for (const event of events) this.#agents.set(event.id, evolveAgent(this.agentNamed(event.id), event, this.#context));
    this.events.push(...events);
  }

  addForInventory(event: InventoryEvent): void {
    if (event.type === "InventoryStored") this.#facts = event.facts;
    this.events.push(event);
  }
}
