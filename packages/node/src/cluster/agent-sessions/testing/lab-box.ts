/** A box in the {@link Lab}: the real agent, with a disk in memory and a cable that a test can pull. */
import type { Frame, Link, MemberFrame } from "@aether/core/internal/cluster/agent-protocol/frames";
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { CreateAgentToken } from "@aether/core/internal/cluster/agent-token/commands";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { Agent } from "../../../agent/agent.ts";
import { secretHash } from "../../../agent/link/keys.ts";
import type { AgentIdentity, AgentPorts, DialEvents, Ending, Orders, View } from "../../../agent/ports.ts";
import { idlePorts } from "../../../testing/test-agent.ts";
import type { AgentCertificate } from "../ports.ts";
import type { Lab } from "./lab.ts";

/** A connection to the first member on which the test itself speaks. */
export function connect(lab: Lab, certificate: AgentCertificate | null) {
  const seen = { frames: [] as MemberFrame[], closed: false };
  const link: Link = {
    send: (text) => void seen.frames.push(JSON.parse(text) as MemberFrame),
    close: () => void (seen.closed = true),
  };
  const accepted = lab.members[0].hub.accept(link, certificate, "192.0.2.7");
  const say = async (frame: unknown): Promise<void> => {
    accepted.onFrame(typeof frame === "string" ? frame : JSON.stringify(frame));
    await lab.clock.advance(0);
  };
  return Object.assign(seen, { say });
}

/** Joins, and runs until it has a lease from the first member. */
export async function joinBox(lab: Lab, name: string, options: { observeOnly?: true } = {}): Promise<LabBox> {
  const secret = `${name} ${lab.entries.length}`;
  const hash = secretHash(secret);
  lab.submit(CreateAgentToken.of(tokenIdOf(hash), { hash, name }));
  await lab.clock.advance(0);
  const line = connect(lab, null);
  await line.say({ t: "join", secret, name, request: hash, ...options });
  const box = new LabBox(lab, { ...(line.frames[0] as Frame<"joined">), addresses: [lab.members[0].address] });
  box.start();
  await lab.clock.advance(2_000);
  return box;
}

export class LabBox {
  agent!: Agent;
  identity: AgentIdentity;
  view: View | undefined;
  ended: Ending | undefined;
  readonly obeyed: Orders[] = [];
  readonly frames: MemberFrame[] = [];
  running: string[] = [];
  states: Record<string, string> = {};
  plugged = true;
  diskFull = false;
  /** Changes a frame on its way to the agent; null loses it. */
  tamper: (frame: MemberFrame) => MemberFrame | null = (frame) => frame;
  readonly #lab: Lab;

  constructor(lab: Lab, identity: AgentIdentity) {
    this.#lab = lab;
    this.identity = identity;
  }

  get row() {
    return this.#lab.leader.world.get(agents, this.identity.name)?.row;
  }

  get certificate(): AgentCertificate {
    return JSON.parse(this.identity.certificate) as AgentCertificate;
  }

  get hasLease(): boolean {
    return this.#lab.clock.now() < this.agent.orders.leaseUntil;
  }

  /** The jobs of the view that it acts on. */
  get jobs(): Record<string, unknown> {
    return Object.fromEntries(
      Object.entries(this.obeyed.at(-1)?.view.things ?? {}).filter(([thing]) => thing.startsWith("job/")),
    );
  }

  /** From what its disk holds. It prefers the first member. */
  start(ports: Partial<AgentPorts> = {}): void {
    const all: AgentPorts = {
      ...idlePorts(),
      boot: "first",
      clock: this.#lab.clock,
      random: () => 0.4,
      dial: (address, identity, events) => this.#dial(address, identity, events),
      isSignedBy: (ca, statement, signature) => signature === `${ca}: ${statement}`,
      saveIdentity: async (identity) => void (this.identity = identity),
      saveView: async (view) => {
        if (this.diskFull) throw new Error("no space left");
        this.view = view;
      },
      work: { obey: (orders) => void this.obeyed.push(orders), observe: () => this },
      telemetry: () => ({ load: 0.5 }),
      onEnd: (ending) => (this.ended = ending),
      ...ports,
    };
    this.agent = new Agent(all, this.identity, this.view);
    this.agent.start();
  }

  restart(ports: Partial<AgentPorts> = {}): void {
    this.agent.stop();
    this.start(ports);
  }

  #dial(address: string, identity: AgentIdentity, events: DialEvents): Link {
    let open = true;
    const carry = (deliver: () => void): void => void this.#lab.clock.after(1, () => this.plugged && deliver());
    const receive = (text: string): void => {
      const frame = this.tamper(JSON.parse(text) as MemberFrame);
      if (frame === null || !open) return;
      this.frames.push(frame);
      events.onFrame(JSON.stringify(frame));
    };
    const back: Link = { send: (text) => carry(() => receive(text)), close: () => carry(() => open && events.onClose("closed")) };
    const member = this.#lab.members.find((one) => one.address === address);
    const accepted = member?.hub.accept(back, JSON.parse(identity.certificate) as AgentCertificate, "192.0.2.7");
    carry(() => open && member !== undefined && events.onOpen(this.#lab.clusterId));
    return {
      send: (text) => carry(() => accepted?.onFrame(text)),
      close: () => {
        open = false;
        carry(() => accepted?.onClose());
      },
    };
  }
}
