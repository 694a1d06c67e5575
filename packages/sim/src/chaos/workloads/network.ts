/** The links of a local cluster: a proxy from each daemon to each member. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { parseAddress } from "@aether/core/internal/kernel/address";
import type { Failpoint } from "@aether/core/internal/kernel/failpoint";
import { makeStream } from "../../world/stream.ts";
import { LinkProxy, type LinkMode } from "../link-proxy.ts";
import { memberNames, type Daemon, type LocalCluster } from "./local-cluster.ts";

const keyOf = ({ role, node }: Daemon): string => `${role}-${node}`;
const portOf = (address: string): number => parseAddress(address)!.port;

/** An agent dials the addresses in its view, and has no setting for routes. Node loads this before the daemon. */
const preload = (ports: Readonly<Record<number, number>>, failpoint: Failpoint | undefined): string => `
const tls = require("node:tls");
const [connect, ports] = [tls.connect, ${JSON.stringify(ports)}];
tls.connect = (to, ...rest) => connect({ ...to, port: ports[to.port] ?? to.port }, ...rest);
process.env.AETHER_FAILPOINTS = "${failpoint === undefined ? "" : `${failpoint}=kill`}";
`;

export class Network {
  readonly #cluster: LocalCluster;
  readonly #links: { readonly from: string; readonly to: string; readonly port: number; readonly proxy: LinkProxy }[] = [];
  readonly #cuts = new Map<string, LinkMode>();

  constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
  }

  async open(): Promise<void> {
    for (const from of this.#cluster.daemons)
      for (const node of memberNames) {
        const to = { role: "member", node } as const;
        const { address } = this.#cluster.recordOf(to);
        const target = from.role === "agent" ? agentAddressOf(address) : address;
        const proxy = await LinkProxy.open(target, makeStream(1, "links"));
        this.#links.push({ from: keyOf(from), to: keyOf(to), port: portOf(target), proxy });
      }
  }

  /** Starts the daemon behind its proxies, unless it runs. It dies at `failpoint`. */
  start(daemon: Daemon, failpoint?: Failpoint): Promise<void> {
    const file = join(this.#cluster.folder, `${keyOf(daemon)}-${failpoint ?? "links"}.cjs`);
    const own = this.#links.filter(({ from }) => from === keyOf(daemon));
    const ports = Object.fromEntries(own.map(({ port, proxy }) => [port, portOf(proxy.address)]));
    if (!existsSync(file)) writeFileSync(file, preload(ports, failpoint));
    return this.#cluster.start(daemon, [`--require=${file}`]);
  }

  /** For all its links; null heals them. */
  cut(daemon: Daemon, mode: LinkMode | null): void {
    if (mode === null) this.#cuts.delete(keyOf(daemon));
    else this.#cuts.set(keyOf(daemon), mode);
    for (const { from, to, proxy } of this.#links) proxy.set(this.#cuts.get(from) ?? this.#cuts.get(to) ?? { kind: "open" });
  }

  async close(): Promise<void> {
    await Promise.all(this.#links.map(({ proxy }) => proxy.close()));
  }
}
