/** How a node is fenced, and whether its devices are known to switch it. It is below `fencing`, because a placement's choice depends on it. */
import { chassisTable } from "../../fencing/chassis/state.ts";
import { fencings, devicesIn } from "../../fencing/levels/state.ts";
import { parseAddress } from "../../kernel/address.ts";
import type { World } from "../../kernel/world.ts";
import { machines } from "../../metal/machine/state.ts";
import { placements } from "../../workloads/placement/state.ts";
import { tokenIdOf } from "../agent-protocol/token.ts";
import { agents, isMonitored, isMemberName, agentLifecycle } from "../agent/state.ts";
import { cloudInstances } from "../cloud-instance/state.ts";
import { theCluster } from "../cluster/state.ts";
import { members } from "../member/state.ts";
import { deviceAddresses, type FenceLevel, type PowerFenceLevel } from "./levels.ts";

/** The node that runs on the machine, under another name. */
export function nodeOfMachine(world: World, machine: string): string | undefined {
  const { assignment, agentKey = null } = world.get(machines, machine)?.row ?? {};
  const node = assignment?.node ?? machine;
  return node !== machine && agentKey !== null && agentKey === keyOf(world, node) ? node : undefined;
}

export const machineOfNode = (world: World, node: string): string | undefined =>
  world.count(machines) === 0
    ? undefined
    : world.by(machines, "node", node).find(({ id }) => nodeOfMachine(world, id) === node)?.id;

export const keyOf = (world: World, node: string): string | null => world.get(agents, node)?.row.key ?? null;

/** Whose declared levels count: the node's, or else its machine's. Levels that were declared for another host of this name are ignored. */
export function declaringName(world: World, node: string): string | undefined {
  const row = world.get(fencings, node)?.row;
  if (row?.key === keyOf(world, node) && row.levels !== null) return node;
  const machine = machineOfNode(world, node);
  const ofMachine = machine === undefined ? undefined : world.get(fencings, machine)?.row;
  return ofMachine?.key === null ? machine : undefined;
}

export function declaredFenceLevels(world: World, node: string): readonly FenceLevel[] | null {
  const name = declaringName(world, node);
  return name === undefined ? null : (world.get(fencings, name)?.row.levels ?? null);
}

export const effectiveFenceLevels = (world: World, node: string): readonly FenceLevel[] =>
  declaredFenceLevels(world, node) ?? defaultFenceLevels(world, node);

function defaultFenceLevels(world: World, node: string): readonly FenceLevel[] {
  const levels: FenceLevel[] = isProvided(world, node) ? [{ type: "provider" }] : [];
  if (world.get(agents, node)?.row.report?.state.watchdog?.virtual === false) levels.push({ type: "lease", by: "watchdog" });
  return levels;
}

/** Whether the cluster's provider can switch off the host that does the node's work. The local switch checks the agent's key itself. */
export function isProvided(world: World, node: string): boolean {
  const member = world.get(members, node)?.row;
  const agent = world.get(agents, node)?.row;
  const machine = world.get(cloudInstances, node)?.row;
  if (theCluster(world)?.row.provider === "local")
    return member !== undefined || (agent !== undefined && isMonitored(agent) && (agent.managed || isMemberName(node)));
  if (machine === undefined || machine.id === null) return false;
  if (machine.agent !== undefined) return agent?.token === tokenIdOf(machine.agent.hash);
  if (member === undefined) return false;
  // An operator can join any host under a member's name.
  const mayWork = agent !== undefined && (agentLifecycle(agent) === "active" || world.countBy(placements, "node", node) > 0);
  const host = parseAddress(machine.address ?? member.address ?? "")?.host;
  // The machines of a fake cloud on this computer have loopback addresses, and all their connections come from 127.0.0.1.
  return !mayWork || agent.address === host || (agent.address === "127.0.0.1" && host?.startsWith("127.") === true);
}

/** Names what the level switches. It holds no credentials, so a new password keeps a device verified. It is stored, and must not change. */
export function deviceName(world: World, node: string, level: PowerFenceLevel): string {
  if (level.type !== "chassis") return [level.type, ...deviceAddresses(level).toSorted()].join(" ");
  const { chassis = "", slot = "" } = world.get(agents, node)?.row.profile.labels ?? {};
  const manager = world.get(chassisTable, chassis)?.row.manager;
  return ["chassis", manager?.url ?? "", manager?.enclosure ?? "", slot].join(" ");
}

/** Whether a reset through the device of this name has rebooted the node's present host. */
export function hasPassedReset(world: World, node: string, device: string): boolean {
  const verified = world.get(fencings, declaringName(world, node) ?? node)?.row.verified;
  return devicesIn(verified, keyOf(world, node)).includes(device);
}

/** Whether the BMC of this name was last found to name no system UUID, or not that of the node's present host. */
export function isUnmatched(world: World, node: string, device: string): boolean {
  const unmatched = world.get(fencings, declaringName(world, node) ?? node)?.row.unmatched;
  return devicesIn(unmatched, keyOf(world, node)).includes(device);
}

/** Whether each reading of the level's device is compared with the UUID of the node's host. */
export const isComparedByUuid = (world: World, node: string, level: FenceLevel): boolean =>
  level.type === "redfish" && world.get(agents, node)?.row.report?.state.systemUuid !== undefined;

/** Whether the device is known to switch the node's host, and not another. */
export function isVerified(world: World, node: string, level: PowerFenceLevel): boolean {
  // The provider finds the machine by the cluster's own records.
  if (level.type === "provider") return true;
  const device = deviceName(world, node, level);
  // The leader reads such a BMC as soon as it is declared, and records if the comparison fails.
  if (isComparedByUuid(world, node, level) && !isUnmatched(world, node, device)) return true;
  return hasPassedReset(world, node, device);
}
