/**
 * Nodes with the real tunnels, and kernels in memory. A packet follows routes, prefixes, keys and endpoints as in WireGuard, and takes no
 * time. Time is that of Vitest's fake timers.
 */
import { hash } from "node:crypto";
import { blockOf } from "@aether/core/internal/network/addressing/blocks";
import type { NetworkNodeView } from "@aether/core/internal/network/protocol/view-key";
import { vi } from "vitest";
import type { Datagrams, Device, TunnelPorts, Whereabouts } from "../ports.ts";
import { NodeTunnels } from "../tunnels.ts";
import { Members } from "./members.ts";
import { ModelKernel } from "./model-kernel.ts";

const clock = { now: () => Date.now(), after: (ms: number, f: () => void) => clearTimeout.bind(null, setTimeout(f, ms)) };
const viewDelayMs = 50;

interface Packet {
  readonly from: string;
  readonly to: string;
  readonly bytes: number;
}

export class ModelNode {
  readonly name: string;
  /** Where others see it. */
  readonly address: string;
  readonly isBehindNat: boolean;
  /** The nodes that its NAT lets in, because it has sent to them. */
  readonly mappings = new Set<ModelNode>();
  readonly disk = new Map<string, string>();
  readonly probedAt: number[] = [];
  kernel = new ModelKernel();
  tunnels!: NodeTunnels;
  whereabouts: Whereabouts;
  hasMembers = true;
  isDiskFull = false;
  answer: ((from: string, text: string) => string | undefined) | undefined;

  constructor(name: string, address: string, isBehindNat: boolean) {
    this.name = name;
    this.address = address;
    this.isBehindNat = isBehindNat;
    const local = isBehindNat ? "192.168.0.2" : address;
    this.whereabouts = { configured: undefined, workloadAddress: local, seenFrom: address, local: [local] };
  }

  get endpoint(): string {
    return `${this.address}:${this.isBehindNat ? 40_000 : 7401}`;
  }

  readonly files: TunnelPorts["files"] = {
    read: async <T>(file: string) => JSON.parse(this.disk.get(file) ?? "null") as T | null,
    save: async (file, content) => {
      if (this.isDiskFull) throw new Error("ENOSPC");
      this.disk.set(file, JSON.stringify(content));
    },
  };
}

export class ModelSite {
  readonly members = new Members();
  readonly nodes = new Map<string, ModelNode>();
  /** The largest packet between two nodes, by "A B" in the order of the alphabet. 0: none passes. */
  readonly #mtus = new Map<string, number>();
  #keys = 0;

  async add(name: string, roles: Partial<NetworkNodeView> = {}, isBehindNat = false): Promise<ModelNode> {
    const node = new ModelNode(name, `192.0.2.${this.nodes.size + 1}`, isBehindNat);
    this.nodes.set(name, node);
    this.members.add(name, roles);
    await this.startAgent(node);
    return node;
  }

  /** It begins with the view that it had, also without members. */
  async startAgent(node: ModelNode): Promise<void> {
    node.tunnels = new NodeTunnels({
      clock,
      log: { info: () => undefined, warn: () => undefined },
      kernel: node.kernel,
      datagrams: this.#datagramsOf(node),
      files: node.files,
      makeKey: () => {
        const publicKey = hash("sha256", String(++this.#keys), "base64");
        return { publicKey, privateKey: `private ${publicKey}` };
      },
      whereabouts: () => node.whereabouts,
      isInContact: () => node.hasMembers,
      onChange: () => this.report(node),
    });
    await node.tunnels.apply(this.members.planOf(node.name));
  }

  report(node: ModelNode): void {
    const report = node.tunnels.report();
    if (node.hasMembers && report !== undefined && this.members.record(node.name, report)) this.sendViews();
  }

  sendViews(): void {
    clock.after(viewDelayMs, () => {
      for (const { name, hasMembers, tunnels } of this.nodes.values())
        if (hasMembers && this.members.views.has(name)) tunnels.apply(this.members.planOf(name)).catch(() => undefined);
    });
  }

  change(node: ModelNode, change: Partial<NetworkNodeView>): void {
    this.members.change(node.name, change);
    this.sendViews();
  }

  limit(one: ModelNode, other: ModelNode, mtu: number): void {
    this.#mtus.set(pairOf(one, other), mtu);
  }

  isolate(node: ModelNode): void {
    for (const other of this.nodes.values()) this.limit(node, other, 0);
  }

  pathOf = (from: ModelNode, to: ModelNode) => from.tunnels.pathTo(this.members.addressesOf(to.name).agent);

  /** Whether a full packet gets there, and one comes back. */
  connects(one: ModelNode, other: ModelNode): boolean {
    const from = this.members.addressesOf(one.name).entrance;
    const to = this.members.addressesOf(other.name).entrance;
    return this.send(one, { from, to, bytes: 1_280 }) === other && this.send(other, { from: to, to: from, bytes: 1_280 }) === one;
  }

  /** Lets the time pass, and returns for how much of it the two did not connect. */
  async outageMs(one: ModelNode, other: ModelNode, ms: number): Promise<number> {
    let outageMs = 0;
    for (let passed = 0; passed < ms; passed += 50) {
      await vi.advanceTimersByTimeAsync(50);
      if (!this.connects(one, other)) outageMs += 50;
    }
    return outageMs;
  }

  /** The node at which the packet comes out of a tunnel. */
  send(sender: ModelNode, packet: Packet): ModelNode | undefined {
    const device = sender.kernel.routeTo(packet.to)?.device;
    if (device === undefined) return undefined;
    const key = sender.kernel[device].keyAt(packet.to);
    const endpoint = sender.kernel[device].peers.get(key ?? "")?.endpoint ?? "";
    const arrival = this.#carry(sender, device, endpoint, packet.bytes + 60);
    if (arrival === undefined) return undefined;
    const receiver = arrival.node.kernel[device];
    const senderKey = sender.kernel[device].publicKey ?? "";
    const known = receiver.peers.get(senderKey);
    if (receiver.publicKey !== key || known === undefined) return undefined;
    known.endpoint = arrival.source;
    return receiver.keyAt(packet.from) === senderKey ? arrival.node : undefined;
  }

  #carry(sender: ModelNode, device: Device, endpoint: string, bytes: number): { node: ModelNode; source: string } | undefined {
    if (device === "relayed") {
      const [to = ""] = endpoint.split(":");
      const from = to === "" ? undefined : sender.kernel.routeTo(to)?.source;
      if (from === undefined) return undefined;
      const first = this.send(sender, { from, to, bytes });
      const node = first === undefined || this.#owns(first, to) ? first : this.send(first, { from, to, bytes });
      return node && { node, source: `${from}:7402` };
    }
    const node = [...this.nodes.values()].find((one) => one.endpoint === endpoint);
    if (node === undefined || bytes > (this.#mtus.get(pairOf(sender, node)) ?? 1_500)) return undefined;
    sender.mappings.add(node);
    return node.isBehindNat && !node.mappings.has(sender) ? undefined : { node, source: sender.endpoint };
  }

  #owns(node: ModelNode, address: string): boolean {
    return this.members.views.get(node.name)?.blocks.includes(blockOf(address)) === true;
  }

  #datagramsOf(node: ModelNode): Datagrams {
    return {
      listen: async (_addresses, answer) => void (node.answer = answer),
      close: () => void (node.answer = undefined),
      exchange: async (from, to, text, withinMs) => {
        node.probedAt.push(clock.now());
        const bytes = text.length + 28;
        const receiver = this.send(node, { from, to, bytes });
        const reply = receiver?.answer?.(from, text);
        const isAnswered = receiver !== undefined && (receiver.answer === undefined || reply !== undefined);
        if (isAnswered && this.send(receiver, { from: to, to: from, bytes }) === node)
          return reply === undefined ? "refused" : { text: reply };
        return new Promise((resolve) => clock.after(withinMs, () => resolve("silent")));
      },
    };
  }
}

const pairOf = (one: ModelNode, other: ModelNode): string => [one.name, other.name].toSorted().join(" ");
