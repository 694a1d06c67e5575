/** What a node is told about its part in an RKE2 cluster. The agent loads this file, so it imports no Effect. */
import { viewKey } from "../../kernel/view-key.ts";
import type { Rke2Mode } from "../components/rke2.ts";

export interface Rke2Membership {
  readonly cluster: string;
  readonly mode: Rke2Mode;
  /** The URL at which it registers. Null for the first server, and while no server is installed. */
  readonly server: string | null;
  /** It has been an installed server of this cluster. */
  readonly hasServed?: boolean;
}

/** A node's part in an RKE2 cluster, under the node's name. Only that node gets it. */
export const rke2NodesInView = viewKey<Rke2Membership>("rke2-node");

export const rke2SecretPaths = (cluster: string) => ({ server: `rke2/${cluster}/token`, agent: `rke2/${cluster}/agent-token` });

/**
 * The secrets that a node gets, by the names of the launcher's inputs. The server token also decrypts the cluster's certificate
 * authorities, so agents get a token of their own. A node that cannot join yet gets none.
 */
export function rke2SecretsOf({ cluster, mode, server }: Rke2Membership): Readonly<Record<string, string>> {
  const paths = rke2SecretPaths(cluster);
  if (mode !== "first-server" && server === null) return {};
  return mode === "agent" ? { "rke2-token": paths.agent } : { "rke2-token": paths.server, "rke2-agent-token": paths.agent };
}
