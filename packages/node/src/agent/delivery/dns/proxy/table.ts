/** What the agent tells the DNS proxy. A proxy outlives upgrades, so later releases must keep to this shape. */
import type { HostPort } from "@aether/core/internal/kernel/address";
import { ProxyFolder } from "../../../helper-process/proxy-folder.ts";

/** An instance whose queries pass the proxy. */
export interface DnsClient {
  readonly tenant: string | null;
  readonly hasInternet: boolean;
  /** The lasting address for each name of a service that it reaches. */
  readonly hosts: Readonly<Record<string, string>>;
}

/** table.json in the proxy's folder. */
export interface DnsProxyTable {
  /** The agent's data folder. The proxy ends when that is gone. */
  readonly dataDir: string;
  readonly listenAt: HostPort;
  readonly agent: HostPort;
  /** See client-trailer.ts. */
  readonly token: string;
  readonly upstreams: readonly HostPort[];
  /** By address. */
  readonly clients: Readonly<Record<string, DnsClient>>;
}

/** As `aetherd agent --dns-proxy`, it runs the proxy. */
export const dnsProxyFlag = "--dns-proxy";

export const dnsProxyFolder = (dataDir: string): ProxyFolder => new ProxyFolder(dataDir, "dns-proxy");
