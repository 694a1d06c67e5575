/** `[cloud] packages` and `standard_packages`: what a new machine installs. Configurations are as `redactConfiguration` writes them. */
import { memberRolesIn } from "./member-roles.ts";
import { networkToolsIn, type NetworkTools } from "./network-settings.ts";

/** The keys as the file and the log have them. A key that the file leaves out is not stored. */
export interface PackageKeys {
  readonly standard_packages?: boolean;
  readonly packages?: readonly string[];
}

export interface WantedPackages {
  readonly network: NetworkTools;
  /** A container engine, HAProxy, restic, rsync and xfsprogs. */
  readonly standard: boolean;
  /** By the names of the machine's distribution. */
  readonly further: readonly string[];
}

type Stored = { readonly cloud?: PackageKeys & { readonly provider?: string } } | null | undefined;

export const packageKeyNames: readonly string[] = ["cloud.standard_packages", "cloud.packages"];
export const noPackages: WantedPackages = { network: "none", standard: false, further: [] };

/** No option, path or pattern. apt would remove a package whose name is followed by "-". */
export const packageNamePattern = /^[A-Za-z0-9][\w.+-]{0,62}[A-Za-z0-9+]$/;

/** A member without an agent runs no workloads, but may need a further package, such as git. */
export function wantedPackagesIn(configuration: unknown, role: "member" | "agent"): WantedPackages {
  const { provider = "local", standard_packages: standard, packages: further = [] } = (configuration as Stored)?.cloud ?? {};
  if (provider === "local") return noPackages;
  if (role === "member" && !memberRolesIn(configuration).agents) return { ...noPackages, further };
  // Before 0.9.0 a cluster stored the key only if its file had it.
  return { network: networkToolsIn(configuration), standard: standard ?? provider !== "hosts", further };
}

export const wantsPackages = ({ network, standard, further }: WantedPackages): boolean =>
  network !== "none" || standard || further.length > 0;
