/** A draft of the world with a clock, on which the leader's own commands are decided. */
import type { Command } from "../../kernel/command.ts";
import { DraftWorld } from "../../kernel/draft-world.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";

const actor = { name: "rehearsal", role: "member" } as const;

export class Stage {
  readonly world: DraftWorld;
  now: number;
  readonly #registry: Registry;
  #commands = 0;

  constructor(base: World, registry: Registry, now: number) {
    this.world = new DraftWorld(base, registry, { actor, at: now });
    this.now = now;
    this.#registry = registry;
  }

  /** What happens on the branch does not show here. */
  branch(): Stage {
    return new Stage(this.world, this.#registry, this.now);
  }

  apply(events: readonly DomainEvent[]): void {
    this.world.apply(events, this.now);
  }

  /** A refused command has no events. */
  submit(command: Command): { readonly events: readonly DomainEvent[]; readonly answer?: unknown } {
    // The ids of new placements are made from these bits.
    const bits = (0xff_ff_ff_ff - this.#commands++).toString(16).repeat(4);
    const decision = this.#registry.command(command.type)?.decide(this.world, command, { actor, at: this.now, bits });
    if (decision === undefined || "rejected" in decision) return { events: [] };
    this.apply(decision.events);
    return decision;
  }
}
