/** A bridged machine's port: its tap on the network's bridge, and a second tap on no bridge, by which the agent hears and answers its DHCP. */
import { hash } from "node:crypto";
import type { Nic } from "@aether/core/internal/workloads/network/nic";
import type { Task } from "../../runtime.ts";
import { runTool } from "../../tool.ts";
import { bringUp, isInterface, makeTap } from "../../vlan.ts";
import { applyRules, deleteRules, type Port } from "./rules.ts";
import { ensureBridge } from "./uplink.ts";

/** By the folder, since the agents of a local cluster share their interfaces. A name has at most 15 characters. */
export function portOf({ folder, tenant }: Pick<Task, "folder" | "tenant">, nic: Nic): Port {
  const id = hash("sha256", folder).slice(0, 12);
  return { tap: `ae-${id}`, dhcpTap: `ad-${id}`, nic, isConfined: tenant !== null };
}

/** Resolves with the tap for the guest's NIC. `owner`: the engine's user. */
export async function attachPort(port: Port, owner?: number): Promise<string> {
  const { tap, dhcpTap, nic } = port;
  const bridge = await ensureBridge(nic);
  for (const name of [tap, dhcpTap]) await makeTap(name, owner);
  await applyRules(port);
  await bringUp(dhcpTap);
  await joinBridge(tap, bridge);
  return tap;
}

/** The taps of the NICs of `[[nics]]`. They have no rules, and the agent does not hear their DHCP. */
export const furtherTaps = ({ folder, furtherNics = [] }: Pick<Task, "folder" | "furtherNics">): readonly string[] =>
  furtherNics.map((_, at) => `ae-${hash("sha256", `${folder} ${at}`).slice(0, 12)}`);

export async function attachFurtherTaps(task: Task, owner?: number): Promise<void> {
  const taps = furtherTaps(task);
  for (const [at, nic] of (task.furtherNics ?? []).entries()) {
    const bridge = await ensureBridge(nic);
    await makeTap(taps[at]!, owner);
    await joinBridge(taps[at]!, bridge);
  }
}

export async function deleteTaps(names: readonly string[]): Promise<void> {
  for (const name of names) if (isInterface(name)) await runTool("ip", ["link", "delete", "dev", name]);
}

async function joinBridge(tap: string, { bridge, mtu, accessVlan }: Awaited<ReturnType<typeof ensureBridge>>): Promise<void> {
  // A bridge takes the lowest MAC address and MTU of its ports, and the node's own traffic may depend on both.
  const mac = `fe:ff${tap.slice(-8).replaceAll(/../g, ":$&")}`;
  await bringUp(tap, "address", mac, "mtu", String(mtu), "master", bridge);
  if (accessVlan !== undefined) {
    await runTool("bridge", ["vlan", "del", "dev", tap, "vid", "1-4094"]);
    await runTool("bridge", ["vlan", "add", "dev", tap, "vid", String(accessVlan), "pvid", "untagged"]);
  }
}

export async function removePort(port: Port): Promise<void> {
  await deleteTaps([port.tap, port.dhcpTap]);
  await deleteRules(port);
}
