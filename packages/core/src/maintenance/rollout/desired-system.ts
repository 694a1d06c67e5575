/** What a node should run, and what it does run. */
import { offerOf } from "../../bundles/catalogue/state.ts";
import { machineOfNode } from "../../cluster/fence-levels/effective-levels.ts";
import { bundleLabel } from "./bundle-text.ts";
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import type { Profile } from "../../kernel/labels.ts";
import type { World } from "../../kernel/world.ts";
import { machines } from "../../metal/machine/state.ts";
import type { DeployedSystem } from "../../metal/objects/host-deployment.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { hexOf, shortDigest, tagText } from "../../workloads/artifact/names.ts";
import { artifacts } from "../../workloads/artifact/state.ts";
import { poolAmong, selectingPools } from "../../workloads/pool/state.ts";
import type { System, SystemName, SystemReport } from "./protocol.ts";
import { byPrecedence, installedIdOf, pins, selects, systemIdOf, type NodeSystemRow } from "./state.ts";

/** Gives the name of the deployment that has a node. It is valid while deployments and pools stay as they are. */
export function deploymentChooser(world: World): (node: string) => string | undefined {
  if (world.count(hostDeployments) === 0) return () => undefined;
  const choose = deploymentChooserByProfile(world);
  return (node) => {
    const agent = world.get(agents, node)?.row;
    if (agent === undefined || agentLifecycle(agent) !== "active" || agent.duty === "shutting-down") return undefined;
    return agent.observeOnly ? undefined : choose(agent.profile);
  };
}

/** The same for a host that may not have joined yet. */
export function deploymentChooserByProfile(world: World): (profile: Profile) => string | undefined {
  const ordered = byPrecedence(Array.from(world.all(hostDeployments), ({ id, row }) => [id, row] as const));
  const selecting = selectingPools(world);
  return (profile) => {
    const pool = poolAmong(selecting, profile);
    return ordered.find(([, deployment]) => selects(deployment, profile, pool))?.[0];
  };
}

/** An image whose artifact is gone has no `artifact`, and a role bundle that the depot lacks no `bundle`. */
export function resolveSystem(world: World, system: DeployedSystem): System {
  if (system.driver === "image") return resolveImage(world, system.digest, system.artifact);
  if (system.driver !== "bundle") return { ...system, id: systemIdOf(system) };
  const bundle = offerOf(world, system.digest);
  return { driver: "bundle", id: system.digest, ...(bundle && { bundle }) };
}

export function resolveImage(world: World, id: string, reference = ""): System {
  const { tags = [], bytes: size = 0 } = world.get(artifacts, id)?.row ?? {};
  const tag = tags.findLast((one) => [one.name, tagText(one)].includes(reference)) ?? tags[0];
  return { driver: "image", id, ...(tag && { artifact: { name: tag.name, version: tag.version, sha256: hexOf(id), size } }) };
}

export function labelOf(system: System): string {
  if (system.driver === "image") return (system.artifact ? tagText(system.artifact) : shortDigest(system.id)).slice(0, 256);
  if (system.driver === "bundle") return bundleLabel(system.id, system.bundle);
  if (system.driver === "nixos") return (system.storePath ?? `${system.flake}#${system.attribute}`).slice(-256);
  const [first = "", ...more] = Object.entries(system.packages)
    .map(([name, version]) => `${name}=${version}`)
    .toSorted();
  return `${first.slice(0, 200)}${more.length === 0 ? "" : ` and ${more.length} more`}`;
}

/** The node's DesiredSystem: `deployed`, unless a pin says otherwise. Null: it stays on what it runs. */
export function desiredSystem(world: World, node: string, deployed: System): System | null {
  const pin = world.get(pins, node)?.row;
  if (pin === undefined) return deployed;
  return pin.artifact === null || deployed.driver !== "image" ? null : resolveImage(world, pin.artifact);
}

/** The node's report, or null if it is from another driver: then it was made before the deployment changed. */
export const reportOf = ({ report }: NodeSystemRow, { driver }: System): SystemReport | null =>
  report?.driver === driver ? report : null;

/** A node does not know which system its installer wrote, and its machine's row does. */
export function identifySystem(world: World, node: string, reported: SystemName): SystemName {
  if (reported.id !== "installed") return reported;
  const source = world.get(machines, machineOfNode(world, node) ?? "")?.row.system?.digest;
  if (source === undefined) return reported;
  return { id: installedIdOf(source), label: source.includes("#") ? source.slice(-256) : labelOf(resolveImage(world, source)) };
}

/** Null while it is unknown. */
export function runningSystem(world: World, node: string, row: NodeSystemRow, deployed: System): SystemName | null {
  const running = reportOf(row, deployed)?.running ?? null;
  return running && identifySystem(world, node, running);
}
