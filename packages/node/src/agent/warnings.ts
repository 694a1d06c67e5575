/**
 * Keeps those warnings of an agent's log that an operator must hear of, for as long as they apply. The agent's receipt takes them to the
 * alerts.
 */
import type { AgentWarning } from "@aether/core/internal/cluster/agent/events";
import { diskFull } from "@aether/core/internal/cluster/agent/full-disk";
import type { AgentClock, AgentPorts } from "./ports.ts";

type Log = AgentPorts["log"];

/** By the log's event. Without `endedBy` and `lastsMs` it holds until the agent is restarted. */
const reported: ReadonlyMap<string, { readonly endedBy?: string; readonly lastsMs?: number }> = new Map([
  [diskFull, { endedBy: "disk-has-room" }],
  ["not-saved", { endedBy: "saved-again" }],
  ["task-stuck", { endedBy: "task-unstuck" }],
  ["deadman-stuck", { endedBy: "deadman-unstuck" }],
  ["secrets-missing", { endedBy: "secrets-not-missing" }],
  ["state-too-large", { endedBy: "state-fits" }],
  ["other-machine", {}],
  ["tenants-not-filtered", { endedBy: "tenants-filtered" }],
  ["ports-not-private", { endedBy: "ports-private" }],
  ["metadata-not-closed", { endedBy: "metadata-closed" }],
  ["spot-notice-unreadable", { endedBy: "spot-notice-readable" }],
  ["ssh-not-limited", { endedBy: "ssh-limited" }],
  ["forwarding-blocked", { endedBy: "forwarding-open" }],
  ["volume-not-deleted", { lastsMs: 60_000 }],
  ["view-damaged", { lastsMs: 3_600_000 }],
  ["secret-hidden", { lastsMs: 3_600_000 }],
  ["secrets-not-sealed", { lastsMs: 3_600_000 }],
  ["service-name-not-given", { endedBy: "service-name-not-lacking", lastsMs: 3_600_000 }],
  ["dns-proxy-failed", { endedBy: "dns-proxy-recovered" }],
  ["resolver-port-taken", {}],
  ["resolver-not-mounted", {}],
]);

export class Warnings {
  readonly #clock: Pick<AgentClock, "now">;
  /** By event and task, oldest first. */
  readonly #held = new Map<string, AgentWarning & { readonly until: number }>();

  constructor(clock: Pick<AgentClock, "now">) {
    this.#clock = clock;
  }

  /** The oldest of each kind. */
  list(): readonly AgentWarning[] {
    const kinds = new Map<string, AgentWarning>();
    for (const [key, { name, why, until }] of this.#held) {
      if (until <= this.#clock.now()) this.#held.delete(key);
      else if (!kinds.has(name)) kinds.set(name, { name, why });
    }
    return [...kinds.values()];
  }

  watch(log: Log): Log {
    return {
      info: (event, fields) => {
        for (const [name, { endedBy }] of reported) if (endedBy === event) this.#held.delete(`${name} ${fields["task"]}`);
        log.info(event, fields);
      },
      warn: (name, fields) => {
        const key = `${name} ${fields["task"]}`;
        const kind = reported.get(name);
        // Keep the first text: each change of it would be an entry in the cluster's log.
        const why = this.#held.get(key)?.why ?? [fields["task"] ?? fields["volume"] ?? [], fields["why"] ?? []].flat().join(": ");
        if (kind !== undefined)
          this.#held.set(key, { name, why: why.slice(0, 200), until: this.#clock.now() + (kind.lastsMs ?? Infinity) });
        log.warn(name, fields);
      },
    };
  }
}
