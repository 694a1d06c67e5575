/** What a member's machine refuses of workloads once the cluster has signers. Agents load it. */

/** A member's machine with this label runs any workload. */
export const openLabel = "allow-member-access";
export const isOpenLabel = (labels: Readonly<Record<string, string>> | undefined): boolean => labels?.[openLabel] === "yes";

/** Every container has these, so naming one again after `drop_capabilities = ["ALL"]` gains nothing. */
export const usualCapabilities = "CHOWN DAC_OVERRIDE FOWNER FSETID KILL NET_BIND_SERVICE SETFCAP SETGID SETPCAP SETUID".split(
  " ",
);
export const isExtraCapability = (name: string): boolean => !usualCapabilities.includes(name);

interface Reach {
  readonly kind: string;
  readonly user?: string;
  readonly cloudMetadata?: true;
  readonly mounts: readonly unknown[];
  readonly volumes: readonly { readonly location?: string }[];
  readonly container?: {
    readonly capabilities?: readonly string[];
    readonly devices?: readonly unknown[];
    readonly cdiDevices?: readonly string[];
    readonly privileged?: true;
    readonly hostNetwork?: true;
    readonly engineSocket?: string;
  };
}

/**
 * What of a template reaches beyond its own folders, or null. No list of harmless users and folders could be complete: any group may own a
 * disk or a socket, and any folder a script that root runs.
 */
export function hostAccessOf({ kind, user, mounts, volumes, container, cloudMetadata }: Reach): string | null {
  if (kind === "process" && user !== undefined) return "a process that names its user";
  if (container?.privileged === true) return "a privileged container";
  if (container?.hostNetwork === true) return "the node's network";
  if (container?.engineSocket !== undefined) return "the socket of the node's container engine";
  if (cloudMetadata === true) return "the cloud's metadata service";
  if (mounts.length > 0) return "a mount of a node's folder";
  if ((container?.devices ?? []).length > 0 || container?.cdiDevices !== undefined) return "a device of the node";
  if (container?.capabilities?.some(isExtraCapability) === true) return "a further capability";
  return volumes.some(({ location }) => location !== undefined) ? "a volume with a location" : null;
}

/** The same check for a bid, which sees only the needs that `requiredCapabilities` lists. A user that another need names is a volume's owner. */
export const isHostNeed = (need: string): boolean => /^(?:user:|folder:|driver:\S+ )/.test(need);
