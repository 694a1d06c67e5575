/**
 * The leader's side of agents' heartbeats: it confirms them, renews leases, and records silent agents as suspected or lost.
 * A relay is a member that holds agents' sessions and reports their heartbeats to the leader (relay.ts).
 */
import {
  beatMs,
  confirmMs,
  leaseWaitMs,
  lostMs,
  relayMs,
  settleMs,
  suspectedMs,
} from "@aether/core/internal/cluster/agent-protocol/times";
import { CompleteHandover, contactsMax, RecordAgentContact } from "@aether/core/internal/cluster/agent/commands";
import { agents, isMonitored, type AgentRow } from "@aether/core/internal/cluster/agent/state";
import { isFencedOff } from "@aether/core/internal/fencing/fence/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { changedIds, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { Contact } from "@aether/core/internal/cluster/member/transitions";
import type { Role } from "@aether/raft/internal/types";
import type { ControllerContext, NodeController, Reconciler } from "../runner/controller.ts";
import { graceMsMax, Outage } from "../runner/outage.ts";
import type { Confirmation, Heard, SessionPorts } from "./ports.ts";

export type LivenessPorts = Pick<SessionPorts, "store" | "timers"> & {
  readonly gateway: Pick<SessionPorts["gateway"], "barrier">;
};

/** Grace time for each agent: the larger the fleet, the longer it takes until all have connected to a member again. */
const redialMs = 5;
/** So many agents in one report that this leader has not heard before show that the fleet is still dialling. */
const arrivalsMin = 10;
const relaySilentMs = 3 * relayMs;
const barrierMs = 2_000;
/** Only grace times keep a node that is silent for so long from being lost. */
const longSilenceMs = 2 * lostMs;

export class Liveness implements NodeController {
  readonly name = "agent-contact";
  readonly gapMs = 100;
  /** It renews the leases, without which singletons would stop. */
  readonly runsBelowFloor = true;
  /** Its commands follow from time alone, and it polls. So a sweep that comes just before its timer shows no missed wake-up. */
  readonly auditsItself = true;
  readonly #ports: LivenessPorts;
  readonly #outage: Outage;
  #term: Term | null = null;

  constructor(ports: LivenessPorts) {
    this.#ports = ports;
    this.#outage = new Outage(() => ports.timers.now());
  }

  /** Answers a relay's report of who was heard. Null unless this member led from before a quorum round until after it. */
  async confirm(heard: Heard): Promise<Confirmation | null> {
    const term = this.#term;
    if (term === null) return null;
    if (heard.names.length > 0 && typeof (await this.#ports.gateway.barrier(barrierMs)) !== "number") return null;
    return term === this.#term ? term.renew(heard) : null;
  }

  /** A node may route by an old view though its row says `reachable`: it is silent, or has not had the time to catch up. */
  get isUnsure(): boolean {
    return this.#term === null || this.#term.hasSilentNode || this.#ports.timers.now() < this.#term.settledAt;
  }

  /** {@link Confirmation.unsure} */
  get hasSilentNode(): boolean {
    return this.#term?.hasSilentNode ?? true;
  }

  onRole(role: Role): void {
    this.#outage.onRole(role);
  }

  start(context: ControllerContext): Reconciler {
    const term = (this.#term = new Term(this.#ports, context, this.#outage.end()));
    return { reconcile: (wakeup) => term.evaluate(wakeup), stop: () => void (this.#term = null) };
  }
}

/** When a member last reported, and how many agents were last heard through it. */
interface RelayRecord {
  at: number;
  agents: number;
}

interface HeardRecord {
  readonly at: number;
  /** The relay that reported it last. Null: this leader has not heard the agent yet. */
  readonly relay: RelayRecord | null;
}

/** What one leadership knows. All times are monotonic. */
class Term {
  /** By then the nodes that this leader has heard have a current view, however long they were away before. */
  settledAt: number;
  readonly #ports: LivenessPorts;
  readonly #context: ControllerContext;
  /** Agents that are not lost, the longest silent first: a pass reads only those that are overdue. */
  readonly #heard = new Map<string, HeardRecord>();
  readonly #relays = new Map<string, RelayRecord>();
  /** Agents that this leader has found lost, though their rows do not say so yet. They get no lease. */
  readonly #losing = new Set<string>();
  /** Agents that were heard but are not recorded as reachable. The next pass records them. */
  readonly #returned = new Set<string>();
  /**
   * Names that passed to another boot, oldest first. `since` identifies the handover in the agent's row, and `at` is when this leader saw
   * it. The old boot's lease is not renewed after that time.
   */
  readonly #handovers = new Map<string, { readonly since: number; readonly at: number }>();
  /** No silence before this time counts against an agent. */
  #countsFrom = 0;
  #grantedAt = 0;
  #evaluatedAt: number | null = null;

  constructor(ports: LivenessPorts, context: ControllerContext, outageMs: number) {
    this.#ports = ports;
    this.#context = context;
    this.settledAt = ports.timers.now() + settleMs;
    this.#grantGrace(outageMs);
  }

  /** Records the heartbeats that a relay reports. `withheld` in the answer lists the agents that get no lease. */
  renew({ relay: relayName, names }: Heard): Confirmation {
    const now = this.#ports.timers.now();
    const relay = this.#relays.getOrInsertComputed(relayName, () => ({ at: now, agents: 0 }));
    // Estimates the relay's agents: each report holds about a fifth of them, since they beat five times less often than it reports.
    relay.agents = Math.max(0.9 * relay.agents, (names.length * beatMs) / relayMs);
    relay.at = now;
    // While many agents still arrive for the first time, the grace time is extended: slow members are no fault of their agents.
    if (
      now - this.#grantedAt <= graceMsMax &&
      names.filter((name) => this.#heard.get(name)?.relay === null).length >= arrivalsMin
    )
      this.#countsFrom = Math.max(this.#countsFrom, now);
    const withheld = names.filter((name) => {
      const { contact, observeOnly } = this.#rowOf(name) ?? {};
      if (contact === undefined) return true;
      const isLost = contact === "lost" || this.#losing.has(name);
      const wasAway = isLost || now - (this.#heard.get(name)?.at ?? now) > longSilenceMs;
      if (wasAway && !observeOnly) this.settledAt = now + settleMs;
      this.#heard.delete(name);
      this.#heard.set(name, { at: now, relay });
      if (isLost || contact !== "reachable") this.#returned.add(name);
      return isLost || isFencedOff(this.#context.world, name);
    });
    if (this.#returned.size > 0) this.#context.wake();
    return { index: this.#ports.store.applied, withheld, ...(this.hasSilentNode && { unsure: true }) };
  }

  /** {@link Confirmation.unsure} */
  get hasSilentNode(): boolean {
    const [longest] = this.#heard.values();
    return longest !== undefined && (longest.relay === null || this.#ports.timers.now() - longest.at > longSilenceMs);
  }

  /** One pass of the controller: returns the commands that record changes of contact and complete handovers. */
  evaluate(wakeup: Wakeup): readonly Command[] {
    const now = this.#ports.timers.now();
    // A leader whose process stalled could hear nobody, so that time does not count as silence.
    if (now - (this.#evaluatedAt ?? now) > confirmMs) this.#grantGrace(now - (this.#evaluatedAt ?? now));
    const known = this.#heard.size;
    this.#track(wakeup, now);
    // A restore brings a whole fleet, which has yet to dial.
    if (this.#heard.size - known > contactsMax) this.#grantGrace(0);
    const suspected = this.#overdue(now);
    for (const name of this.#losing) if ((this.#rowOf(name)?.contact ?? "lost") === "lost") this.#losing.delete(name);
    const returned = [...this.#returned].filter((name) => !this.#losing.has(name)).slice(0, contactsMax);
    for (const name of returned) this.#returned.delete(name);
    for (const [name, { at }] of this.#relays) if (now - at > relaySilentMs) this.#relays.delete(name);
    this.#evaluatedAt = this.#heard.size > 0 ? now : null;
    if (this.#heard.size + this.#handovers.size > 0) this.#context.wakeIn(relayMs);
    return [
      ...this.#handedOver(now),
      ...this.#commands("reachable", returned),
      ...this.#commands("suspected", suspected),
      ...this.#commands("lost", [...this.#losing]),
    ];
  }

  /** Starts a grace time in which silence does not count: the leader's own outage, and the time that the fleet needs to redial. */
  #grantGrace(outageMs: number): void {
    const active = this.#context.world.countBy(agents, "standing", "active");
    this.#grantedAt = this.#ports.timers.now();
    this.#countsFrom = Math.max(this.#countsFrom, this.#grantedAt + Math.min(graceMsMax, outageMs + active * redialMs));
  }

  /** Silence of an agent that was never heard counts from when this leader learned of it. */
  #track(wakeup: Wakeup, now: number): void {
    const names = wakeup.sweep
      ? [...this.#context.world.all(agents)].map(({ id }) => id).toSorted()
      : changedIds(wakeup, agents.name);
    for (const name of names) {
      const row = this.#rowOf(name);
      if (row === undefined) continue;
      if (row.contact !== "lost" && !this.#heard.has(name)) this.#heard.set(name, { at: now, relay: null });
      if (row.handover === this.#handovers.get(name)?.since) continue;
      this.#handovers.delete(name);
      if (row.handover !== null) this.#handovers.set(name, { since: row.handover, at: now });
    }
  }

  /** Completes the handovers whose old lease has surely run out, so that the new boot can get one. */
  *#handedOver(now: number): Iterable<Command> {
    for (const [name, { since, at }] of this.#handovers) {
      if (now - at < leaseWaitMs) return;
      if (this.#rowOf(name)?.handover === since) yield CompleteHandover.of(name, { since });
      else this.#handovers.delete(name);
    }
  }

  /** Returns those to suspect, and moves those that are lost to {@link #losing}. */
  #overdue(now: number): readonly string[] {
    const suspected: string[] = [];
    for (const [name, { at, relay }] of this.#heard) {
      if (now - Math.max(at, this.#countsFrom) < suspectedMs || suspected.length === contactsMax) break;
      const silentMs = now - Math.max(at, this.#countsFrom, excusedUntil(at, relay, now));
      if (silentMs >= lostMs) {
        this.#heard.delete(name);
        this.#losing.add(name);
      } else if (silentMs >= suspectedMs && ["reachable", "unknown"].includes(this.#rowOf(name)?.contact ?? ""))
        suspected.push(name);
    }
    return suspected;
  }

  /** Undefined for an agent whose heartbeats are not monitored. */
  #rowOf(name: string): AgentRow | undefined {
    const row = this.#context.world.get(agents, name)?.row;
    return row !== undefined && isMonitored(row) ? row : undefined;
  }

  /** One log entry for each pass, so that a whole fleet falling silent does not stall the members. That entry wakes the next pass. */
  #commands(contact: Exclude<Contact, "unknown">, all: readonly string[]): readonly Command[] {
    const names = all.slice(0, contactsMax);
    return names[0] === undefined ? [] : [RecordAgentContact.of(names[0], { contact, names, asOf: this.#ports.store.applied })];
  }
}

/**
 * The time from which an agent's silence counts after its relay has fallen silent, or 0 if it is not excused. An agent that was not overdue
 * then gets time to find another member.
 */
function excusedUntil(heardAt: number, relay: RelayRecord | null, now: number): number {
  if (relay === null || now - relay.at <= relaySilentMs || relay.at - heardAt > beatMs + 2 * relayMs) return 0;
  return relay.at + Math.min(graceMsMax, confirmMs + relay.agents * redialMs);
}
