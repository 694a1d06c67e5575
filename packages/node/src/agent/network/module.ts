/** Gives the node's private network the agent's session, and answers what members ask about it. */
import { connectTopic, peersTopic, type ConnectRequest } from "@aether/core/internal/network/protocol/report";
import type { AgentModule } from "../module-contract.ts";
import { networkFolder } from "./router/names.ts";

export const networkModule: AgentModule = (services) => {
  const { network } = services.work;
  network.open = async (environment, onChange) => (await import("./open.ts")).networkOpener(services)(environment, onChange);
  network.clear = async () => {
    const dataDir = services.options.folder.path;
    if (networkFolder(dataDir).exists) await (await import("./open.ts")).clearNetwork(dataDir);
  };
  return {
    topics: [
      [peersTopic, (body) => network.tunnels?.status((body as { readonly peers?: readonly string[] }).peers) ?? []],
      [connectTopic, (body) => network.tryConnection(body as ConnectRequest)],
    ],
  };
};
