import type { Command } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import type { Role } from "@aether/raft/internal/types";
import type { Answer, Submission } from "@aether/store/internal/types";

/** What the runner needs of a store, driven by a test. It begins as the leader of term 1. */
export class ManualStore {
  readonly world: World;
  role: Role = { state: "leader", term: 1, leader: 1 };
  readonly #decide: (command: Command, done: (answer: Answer) => void) => void;
  readonly #applied = new Set<(changed: ReadonlySet<string> | null, index: number) => void>();
  readonly #roles = new Set<() => void>();
  #appliedTerm = 1;

  constructor(world: World, decide: (command: Command, done: (answer: Answer) => void) => void) {
    this.world = world;
    this.#decide = decide;
  }

  /** An entry of the current term was applied; null: a snapshot. */
  announce(things: readonly string[] | null): void {
    this.#appliedTerm = this.role.term;
    for (const listener of this.#applied) listener(things === null ? null : new Set(things), 0);
  }

  become(state: Role["state"], term: number): void {
    this.role = { state, term, leader: state === "leader" ? 1 : 2 };
    for (const listener of this.#roles) listener();
  }

  submit({ command }: Submission, done: (answer: Answer) => void): void {
    this.#decide(command, done);
  }

  moment() {
    return { index: 0, term: this.#appliedTerm, at: 0, chain: "" };
  }

  onApplied(listener: (changed: ReadonlySet<string> | null, index: number) => void): () => void {
    this.#applied.add(listener);
    return () => this.#applied.delete(listener);
  }

  onRoleChanged(listener: () => void): () => void {
    this.#roles.add(listener);
    return () => this.#roles.delete(listener);
  }
}
