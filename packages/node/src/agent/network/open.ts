/** Puts the private network of a real node together, and takes it apart. */
import type { AgentServices } from "../module-contract.ts";
import { findAddressLack } from "./host/lack.ts";
import type { OpenNetwork } from "./lazy-network.ts";
import { NodeNetwork, removeNetwork } from "./node-network.ts";
import { Programs } from "./programs.ts";
import { routerNamespace } from "./router/names.ts";
import { findTunnelLack } from "./tunnels/interfaces.ts";
import { clearTunnels, openTunnels } from "./tunnels/open.ts";

export const networkOpener =
  ({ host, options, agent }: AgentServices): OpenNetwork =>
  async (environment, onChange) => {
    const { node, folder, clock } = options;
    const dataDir = folder.path;
    const address = await options.address();
    const namespace = routerNamespace(dataDir);
    const tunnels = openTunnels({ folder, namespace, host, agent, workloadAddress: () => address, onChange });
    const network = new NodeNetwork({
      node,
      dataDir,
      clock,
      host: new Programs(),
      tunnels,
      findTunnelLack: async () => findAddressLack(address) ?? findTunnelLack(),
      environment,
      onChange,
    });
    return { network, tunnels };
  };

/** Call it when the workloads of this data folder have ended. */
export async function clearNetwork(dataDir: string): Promise<void> {
  // A process of wireguard-go would keep the router's namespace alive.
  await clearTunnels(dataDir);
  await removeNetwork(dataDir, new Programs());
}
