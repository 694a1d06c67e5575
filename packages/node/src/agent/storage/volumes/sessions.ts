/**
 * The sessions of `exec` and `cp` that can write to volumes. A migration's last pass would miss what they write afterwards, so they end
 * before it. The instance's stop does not do that for a copy at rest, or for a process without cgroups.
 */
import { volumeMigrationsInView } from "@aether/core/internal/migration/volume/view-key";
import type { View } from "../../ports.ts";
import type { Execution } from "../../workloads/runtime/runtime.ts";

export class WritingSessions {
  readonly #view: () => View;
  /** With the ids of their volumes. */
  readonly #open = new Map<Execution, readonly string[]>();

  constructor(view: () => View) {
    this.#view = view;
  }

  add(session: Execution, volumes: readonly string[]): Execution {
    const forget = (): void => void this.#open.delete(session);
    this.#open.set(session, volumes);
    session.exited.then(forget, forget);
    this.endForMigrations();
    return session;
  }

  /** Call it for each new view, before the migrations get that. A mirror also has the writes of sessions. */
  endForMigrations(): void {
    if (this.#open.size === 0) return;
    for (const [, { phase, mode, volumes }] of volumeMigrationsInView.entries(this.#view())) {
      if (phase !== "sealing" || mode === "mirror") continue;
      for (const [session, ids] of this.#open) if (volumes.some(({ id }) => ids.includes(id))) session.kill();
    }
  }
}
