/** Commits the beginning and the end of each shell, command and copy that this member serves. */
import { CloseAccess, OpenAccess } from "@aether/core/access/commands";
import { accesses } from "@aether/core/access/state";
import type { Command, Rejection } from "@aether/core/kernel/command";
import type { EventStore } from "@aether/store/types";
import type { Gateway } from "../gateway/gateway.ts";

export interface AccessLogParts {
  readonly node: string;
  readonly member: number;
  readonly store: Pick<EventStore, "world" | "membership">;
  readonly gateway: Pick<Gateway, "settle">;
}

const commitMs = 8_000;

export class AccessLog {
  readonly #p: AccessLogParts;
  readonly #live = new Set<string>();

  constructor(p: AccessLogParts) {
    this.#p = p;
  }

  /** Runs `serve`, which gives the exit code, only once the beginning is committed. */
  async around(
    workload: string,
    opening: Omit<Parameters<typeof OpenAccess.of>[1], "member">,
    serve: () => Promise<number | null>,
  ): Promise<Rejection | null> {
    const { session } = opening;
    this.#live.add(session);
    try {
      const refusal = await this.#commit(OpenAccess.of(workload, { ...opening, member: this.#p.member }));
      if (refusal === null) await this.#commit(CloseAccess.of(workload, { session, code: await serve() }));
      return refusal;
    } finally {
      this.#live.delete(session);
    }
  }

  /** Records the ends that a restart, a lost quorum or a member's removal kept out of the log. */
  sweep(): void {
    const { world, membership } = this.#p.store;
    const members = [...membership.voters, ...membership.outgoing, ...membership.learners];
    for (const { id, row } of Array.from(world.all(accesses))) {
      for (const { session, member } of row.open) {
        const isServed = member === this.#p.member ? this.#live.has(session) : members.includes(member);
        if (!isServed) void this.#commit(CloseAccess.of(id, { session, code: null }));
      }
    }
  }

  async #commit(command: Command): Promise<Rejection | null> {
    const answer = await this.#p.gateway.settle(
      { command, actor: { role: "member", name: this.#p.node }, request: null },
      commitMs,
    );
    return answer.ok ? null : answer.rejection;
  }
}
