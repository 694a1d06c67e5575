/** The shipped agent, with a record of its dials and leases, and a connection that can be cut. */
import type { Link } from "@aether/core/internal/cluster/agent-protocol/frames";
import type { Agent } from "@aether/node/internal/agent/agent";
import { makeDial } from "@aether/node/internal/agent/link/dial";
import type { AgentIdentity, AgentPorts, Orders } from "@aether/node/internal/agent/ports";
import { ownView } from "@aether/node/internal/agent/link/view";
import { startTestAgent } from "@aether/node/internal/testing/test-agent";
import { inTurn } from "./dial-turns.ts";
import { after } from "./fleet-timers.ts";
import { sample } from "./sample.ts";

/** Without it a box runs nothing and answers no question. */
export type Equipment = Partial<Pick<AgentPorts, "work" | "topics">>;

export class BenchHost {
  readonly name: string;
  /** Why each of its connections ended. */
  readonly faults: string[] = [];
  /** Told the labels of each view that the agent acts on. */
  onLabels: (labels: Readonly<Record<string, string>>) => void = () => undefined;
  /** Ends the connection as a network would. */
  cut: () => void = () => undefined;
  leaseUntil = 0;
  #renewedLateAt = 0;
  #agent: Agent | null = null;
  readonly #identity: AgentIdentity;
  readonly #dial: AgentPorts["dial"];
  readonly #equipment: Equipment;
  #address = "";
  /** Open, or being dialled. */
  readonly #links = new Set<Link>();
  #destination: string | null = null;
  #skipsPause = false;
  #onView: () => void = () => undefined;

  constructor(identity: AgentIdentity, key: string, equipment: Equipment) {
    this.#equipment = equipment;
    this.name = identity.name;
    this.#identity = identity;
    this.#dial = makeDial(key);
  }

  get member(): string | null {
    return this.#agent?.session.member ? this.#address : null;
  }

  /** Whether it was without a lease at some time after `since`. */
  lapsed(since: number): boolean {
    return this.#renewedLateAt > since || this.leaseUntil < performance.now();
  }

  /** Resolves with its first view. */
  start(): Promise<void> {
    this.#agent = startTestAgent(this.#identity, "", {
      ...this.#equipment,
      clock: { now: () => performance.now(), after: (ms, f) => this.#after(ms, f) },
      telemetry: () => sample,
      random: () => (this.#destination === null ? Math.random() : 0),
      saveView: async () => this.#onView(),
      work: {
        obey: (orders) => this.#obey(orders),
        observe: () => this.#equipment.work?.observe() ?? { running: [], states: {} },
      },
      dial: (chosen, identity, events) => {
        this.faults.push(this.#agent?.session.fault ?? "");
        const address = this.#destination ?? chosen;
        const onOpen = (clusterId: string): void => {
          this.#address = address;
          this.cut = () => events.onClose("the connection was cut");
          events.onOpen(clusterId);
        };
        const onClose = (why: string): void => {
          this.#links.delete(link);
          events.onClose(why);
        };
        const link = this.#dial(address, identity, { ...events, onOpen, onClose });
        this.#links.add(link);
        return { ...link, close: () => this.#links.delete(link) && link.close() };
      },
    });
    return this.#nextView();
  }

  /** Reconnects without a pause, to this member. Resolves with the view. */
  async moveTo(address: string): Promise<void> {
    this.#destination = address;
    this.#skipsPause = true;
    // The agent sets its timer now. It would give way to others for up to 3 s, which is no cost of the handshake.
    this.cut();
    this.#skipsPause = false;
    await this.#nextView().finally(() => (this.#destination = null));
  }

  /** Sends the states of its equipment that have changed. */
  report(): void {
    this.#agent?.report();
  }

  stop(): void {
    this.#agent?.stop();
  }

  /** Without a connection, an agent's one timer is the pause before its next dial. A start or a move needs no turn: its caller sets the pace. */
  #after(ms: number, f: () => void): () => void {
    let leaveQueue: (() => void) | undefined;
    const redials = (): boolean => this.#links.size === 0 && this.leaseUntil > 0 && this.#destination === null;
    const cancel = after(this.#skipsPause ? 0 : ms, () => (redials() ? (leaveQueue = inTurn(f)) : f()));
    return () => {
      cancel();
      leaveQueue?.();
    };
  }

  #nextView(): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(
        () => reject(new Error(`${this.name} got no view: ${this.#agent?.session.fault}`)),
        60_000,
      ).unref();
      this.#onView = () => resolve(clearTimeout(timer));
    });
  }

  #obey(orders: Orders): void {
    const { view, leaseUntil } = orders;
    this.#equipment.work?.obey(orders);
    const now = performance.now();
    if (leaseUntil > this.leaseUntil && this.leaseUntil < now) this.#renewedLateAt = now;
    this.leaseUntil = leaseUntil;
    this.onLabels(ownView(view, this.name)?.labels ?? {});
  }
}
