/** The tunnels' part of a kernel, in memory. */
import { blockOf } from "@aether/core/internal/network/addressing/blocks";
import type { Device, DeviceChange, DeviceState, KernelState, TunnelKernel, TunnelRoute } from "../ports.ts";

export class ModelDevice {
  publicKey: string | undefined;
  port = 0;
  readonly peers = new Map<string, { endpoint: string | undefined; prefixes: readonly string[] }>();

  /** The key of the peer that has this address. */
  keyAt(address: string): string | undefined {
    const keyWith = (prefix: string) => [...this.peers].find(([, { prefixes }]) => prefixes.includes(prefix))?.[0];
    return keyWith(`${address}/32`) ?? keyWith(`${blockOf(address)}/26`);
  }

  get state(): DeviceState {
    const counts = { handshakeAgeMs: null, sentBytes: 0, receivedBytes: 0 };
    const peers = new Map([...this.peers].map(([key, peer]) => [key, { ...peer, ...counts }]));
    return { publicKey: this.publicKey, port: this.port, peers };
  }
}

export class ModelKernel implements TunnelKernel {
  readonly direct = new ModelDevice();
  readonly relayed = new ModelDevice();
  readonly changes: (DeviceChange & { readonly device: Device })[] = [];
  routes: readonly TunnelRoute[] = [];
  reads = 0;
  failure: string | undefined;

  routeTo(address: string): TunnelRoute | undefined {
    const routeWith = (prefix: string) => this.routes.find((route) => route.prefix === prefix);
    return routeWith(`${address}/32`) ?? routeWith(`${blockOf(address)}/26`);
  }

  async read(needsRelayed: boolean): Promise<KernelState> {
    this.reads += 1;
    if (this.failure !== undefined) throw new Error(this.failure);
    const hasRelayed = needsRelayed || this.relayed.port !== 0;
    return { engine: "kernel", direct: this.direct.state, relayed: hasRelayed ? this.relayed.state : undefined };
  }

  async change(name: Device, change: DeviceChange): Promise<void> {
    this.changes.push({ device: name, ...change });
    const device = this[name];
    device.publicKey = change.privateKey?.replace("private ", "") ?? device.publicKey;
    device.port = change.port ?? device.port;
    for (const { key, endpoint, prefixes } of change.peers) {
      const before = device.peers.get(key);
      for (const other of device.peers.values()) other.prefixes = other.prefixes.filter((prefix) => !prefixes?.includes(prefix));
      device.peers.set(key, { endpoint: endpoint ?? before?.endpoint, prefixes: prefixes ?? before?.prefixes ?? [] });
    }
    for (const key of change.removedKeys) device.peers.delete(key);
  }

  async setRoutes(routes: readonly TunnelRoute[]): Promise<void> {
    this.routes = routes;
  }
}
