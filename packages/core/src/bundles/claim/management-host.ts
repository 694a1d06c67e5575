/** What the launcher leaves on a management host, and the claim finds there (docs/internals/bundles.md). */
import { addressText } from "../../kernel/address.ts";

export const claimPort = 7400;
export const claimUnit = "aether-claim.service";
/** The entry of the cluster file, and the operator that root is there. */
export const managementHostName = "management";
export const consoleOperator = "console";

export const managementPaths = {
  /** Root's AETHER_HOME. It has the cluster secret. */
  home: "/root/.aether",
  clusterFile: "/var/lib/aether-management/cluster.toml",
  /** JSON of a {@link ManagementHost}. */
  record: "/var/lib/aether-management/host.json",
  /** Written when a claim is accepted. */
  claimed: "/var/lib/aether-management/claimed",
  /** Keeps the member on loopback. It sorts after listen.conf, and so wins. */
  loopbackOnly: "/etc/systemd/system/aetherd.service.d/unclaimed.conf",
  code: "/run/aether-claim/code",
  /** What the login prompt shows, through a link that agetty(8) finds. */
  banner: "/run/aether-claim/banner",
  bannerLink: "/etc/issue.d/aether-claim.issue",
} as const;

export interface ManagementHost {
  readonly cluster: string;
  /** An IP address of the host. */
  readonly address: string;
}

export const claimAddressOf = ({ address }: ManagementHost): string => addressText({ host: address, port: claimPort });

/**
 * Until the claim the member answers on loopback only, and has no agent. Its entrance is off, because RKE2's needs the same ports.
 * The host is installed without a package source, so it cannot get the standard packages or those of the private network.
 */
export const clusterFileOf = (host: ManagementHost, isClaimed: boolean): string => `[cluster]
name = "${host.cluster}"
size = 1

[cloud]
provider = "hosts"
standard_packages = false

[network]
mode = "off"

[members]
agents = ${isClaimed}
entrances = false

[[hosts]]
name = "${managementHostName}"
login = "none"
address = "${isClaimed ? host.address : "127.0.0.1"}"
peer_address = "${host.address}"
`;
