/** The tunnels on a real machine. */
import { networkInterfaces } from "node:os";
import { beatMs } from "@aether/core/internal/cluster/agent-protocol/times";
import type { Agent } from "../../agent.ts";
import { bootClock } from "../../boot-clock.ts";
import type { AgentFolder } from "../../folder.ts";
import type { AgentHost } from "../../host.ts";
import type { AgentClock } from "../../ports.ts";
import type { Tunnels } from "../ports.ts";
import { UdpDatagrams } from "./datagrams.ts";
import { TunnelInterface } from "./interfaces.ts";
import { WireguardKernel } from "./kernel.ts";
import { makeKeyPair } from "./keys.ts";
import { NodeTunnels } from "./tunnels.ts";

export interface TunnelOptions {
  readonly folder: Pick<AgentFolder, "path" | "read" | "save">;
  /** The router's name in /run/netns. */
  readonly namespace: string;
  readonly host: Pick<AgentHost, "log" | "networkEndpoint">;
  readonly agent: () => Pick<Agent, "seenFrom"> & { readonly contact: Pick<Agent["contact"], "heardAt"> };
  readonly workloadAddress: () => string | undefined;
  /** The report has changed, or the state of a path. */
  readonly onChange: () => void;
}

/** The agent's own clock counts in steps of 10 ms, which is too coarse for a round trip, and polls for each timer. */
const preciseClock: AgentClock = {
  now: () => performance.now(),
  after: (ms, f) => {
    const timer = setTimeout(f, ms).unref();
    return () => clearTimeout(timer);
  },
};

/** It touches nothing until the first `apply`. */
export function openTunnels({ folder, namespace, host, agent, workloadAddress, onChange }: TunnelOptions): Tunnels {
  return new NodeTunnels({
    clock: preciseClock,
    log: host.log,
    kernel: new WireguardKernel(folder.path, namespace),
    datagrams: new UdpDatagrams(),
    files: folder,
    makeKey: makeKeyPair,
    whereabouts: () => ({
      configured: host.networkEndpoint,
      workloadAddress: workloadAddress(),
      seenFrom: agent().seenFrom,
      local: Object.values(networkInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address)),
    }),
    isInContact: () => {
      const { heardAt } = agent().contact;
      return heardAt > 0 && bootClock().now() - heardAt < 1.5 * beatMs;
    },
    onChange,
  });
}

/** Ends wireguard-go. Call it before the router is deleted, since the process of wg1 would keep that namespace alive. */
export async function clearTunnels(dataDir: string): Promise<void> {
  for (const device of ["relayed", "direct"] as const) await new TunnelInterface(dataDir, "", device).end();
}
