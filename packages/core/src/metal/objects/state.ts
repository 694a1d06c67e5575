/** The rows of what fleet files declare. A row's id is the object's name. */
import { identityKeys } from "../hardware/identity.ts";
import { byName, type Table, type World } from "../../kernel/world.ts";
import type { EnrollmentRule, FixedNode } from "./enrollment.ts";
import {
  defaultDiskPolicy,
  defaultNetwork,
  type DiskPolicy,
  type InstallProfile,
  type Network,
  type NodeClass,
} from "./objects.ts";
import type { HostDeployment } from "./host-deployment.ts";
import type { ServicePolicy } from "./runtime.ts";

/** "role:name" of who last changed it, or the disk policy that it leads to. With automatic approval, that person consents to the wipe. */
interface Applied {
  readonly appliedBy: string;
}
/** The `appliedBy` of an object that a restore wrote. A backup may be older than the withdrawal of a consent, so a restore gives none. */
export const byRestore = "restore";
/** Its automatic approval waits for the next `aether apply`. */
export const isPaused = ({ approval, appliedBy }: Partial<Applied & Pick<FixedNode, "approval">>): boolean =>
  approval === "automatic" && appliedBy === byRestore;

export type EnrollmentRuleRow = EnrollmentRule & Applied;
export type FixedNodeRow = FixedNode & Applied;

export const networks: Table<Network> = { name: "network" };
export const diskPolicies: Table<DiskPolicy> = { name: "disk-policy" };
export const nodeClasses: Table<NodeClass> = { name: "class" };
export const enrollmentRules: Table<EnrollmentRuleRow> = { name: "enrollment-rule" };

export const servicePolicies: Table<ServicePolicy> = { name: "service-policy" };

const artifact = ({ system }: InstallProfile | HostDeployment) => ("digest" in system ? [system.digest] : []);
export const installProfiles: Table<InstallProfile, "artifact"> = { name: "profile", indexes: { artifact } };
export const hostDeployments: Table<HostDeployment, "artifact"> = { name: "host-deployment", indexes: { artifact } };

/** "profile debian": the objects whose system is this artifact. */
export const pinnedBy = (world: World, digest: string): readonly string[] =>
  [installProfiles, hostDeployments].flatMap(({ name }) =>
    world.by(byName(name), "artifact", digest).map(({ id }) => `${name} ${id}`),
  );

export const fixedNodeKeys = ({ uuid, serial, mac }: FixedNode): readonly string[] =>
  identityKeys({ uuid: uuid ?? null, serial: serial ?? null, macs: mac === undefined ? [] : [mac] });

export const fixedNodes: Table<FixedNodeRow, "identity" | "address"> = {
  name: "fixed-node",
  indexes: { identity: fixedNodeKeys, address: ({ address }) => (address === undefined ? [] : [address]) },
};

/** A class with all that it refers to. The name of a default is null. */
export interface ResolvedClass {
  readonly nodeClass: NodeClass;
  readonly profile: InstallProfile;
  readonly diskPolicy: DiskPolicy;
  readonly network: Network;
  readonly names: { readonly profile: string; readonly diskPolicy: string | null; readonly network: string | null };
}

/** The class with all that it refers to, or why machines of this class cannot be installed. */
export function resolveClass(world: World, name: string): ResolvedClass | string {
  const nodeClass = world.get(nodeClasses, name)?.row;
  if (nodeClass === undefined) return `there is no class ${name}`;
  if (nodeClass.profile === undefined) return `class ${name} has no profile`;
  const profile = world.get(installProfiles, nodeClass.profile)?.row;
  if (profile === undefined) return `there is no profile ${nodeClass.profile}`;
  const names = { profile: nodeClass.profile, diskPolicy: profile.diskPolicy ?? null, network: profile.network ?? null };
  const diskPolicy = names.diskPolicy === null ? defaultDiskPolicy : world.get(diskPolicies, names.diskPolicy)?.row;
  if (diskPolicy === undefined) return `there is no disk policy ${names.diskPolicy}`;
  const network = names.network === null ? defaultNetwork : world.get(networks, names.network)?.row;
  return network === undefined ? `there is no network ${names.network}` : { nodeClass, profile, diskPolicy, network, names };
}
