/** The shipped agent, with a record of its dials and leases, and a connection that can be cut. */
import type { Agent } from "@aether/node/agent/agent";
import { makeDial } from "@aether/node/agent/dial";
import type { AgentIdentity, AgentPorts, Orders } from "@aether/node/agent/ports";
import { ownView } from "@aether/node/agent/view";
import { startTestAgent } from "@aether/node/testing/test-agent";
import { sample } from "./sample.ts";

export class Box {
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
  #address = "";
  #destination: string | null = null;
  #onView: () => void = () => undefined;

  constructor(identity: AgentIdentity, key: string) {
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
      telemetry: () => sample,
      random: () => (this.#destination === null ? Math.random() : 0),
      saveView: async () => this.#onView(),
      work: { obey: (orders) => this.#obey(orders), observe: () => ({ running: [], states: {} }) },
      dial: (chosen, identity, events) => {
        this.faults.push(this.#agent?.session.fault ?? "");
        this.cut = () => events.onClose("the connection was cut");
        this.#address = this.#destination ?? chosen;
        return this.#dial(this.#address, identity, events);
      },
    });
    return this.#nextView();
  }

  /** Reconnects without a pause, to this member. Resolves with the view. */
  async moveTo(address: string): Promise<void> {
    this.#destination = address;
    this.cut();
    await this.#nextView().finally(() => (this.#destination = null));
  }

  stop(): void {
    this.#agent?.stop();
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

  #obey({ view, leaseUntil }: Orders): void {
    const now = performance.now();
    if (leaseUntil > this.leaseUntil && this.leaseUntil < now) this.#renewedLateAt = now;
    this.leaseUntil = leaseUntil;
    this.onLabels(ownView(view, this.name)?.labels ?? {});
  }
}
