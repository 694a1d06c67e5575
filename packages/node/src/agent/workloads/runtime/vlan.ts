/**
 * A tenant's VLAN on this node: an 802.1Q sub-interface of the uplink (AETHER_UPLINK) in a bridge. Both stay until the next boot, so
 * removing one workload cannot cut off another. Each step can be repeated, also side by side.
 */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { runTool, tolerateIf } from "./tool.ts";

const ip = (...words: readonly string[]) => runTool("ip", words);
/** For `catch` after `ip link add`: the interface may be there already. */
export const ifInterface = (name: string) => tolerateIf(() => isInterface(name));

const readUplink = (): string => process.env["AETHER_UPLINK"] ?? "";

/** Why this node cannot put an instance into the VLAN, or null. `engine` is that of a container. It changes nothing. */
export function lackOfVlan(vlan: number, engine?: string): string | null {
  const uplink = readUplink();
  const cause = `it cannot join the tenant's VLAN ${vlan}`;
  if (engine === "docker") return `${cause} under Docker; install podman`;
  if (uplink === "")
    return `${cause}; set AETHER_UPLINK in /etc/aether/agent.env to the interface that carries it, and restart the agent`;
  if (process.getuid?.() !== 0) return `${cause}; run its agent as root`;
  return isInterface(uplink)
    ? null
    : `${cause}, since it has no interface ${uplink}; correct AETHER_UPLINK, and restart the agent`;
}

/** Rejects the start of an instance that would run without its VLAN. */
export function requireVlan(vlan: number | null, engine?: string): void {
  const lack = vlan === null ? null : lackOfVlan(vlan, engine);
  if (lack !== null) throw new Error(lack);
}

/** Makes the VLAN's bridge and resolves with its name. Null: there is no VLAN. */
export async function tenantBridge(vlan: number | null): Promise<string | null> {
  if (vlan === null) return null;
  requireVlan(vlan);
  const uplink = readUplink();
  const bridge = `aether-br${vlan}`;
  const tagged = `aether-vl${vlan}`;
  try {
    await ip("link", "set", "dev", uplink, "up");
    await ip("link", "add", "link", uplink, "name", tagged, "type", "vlan", "id", String(vlan)).catch(ifInterface(tagged));
    await ip("link", "add", "name", bridge, "type", "bridge", "mcast_snooping", "0").catch(ifInterface(bridge));
    await bringUp(bridge);
    await bringUp(tagged, "master", bridge);
    return bridge;
  } catch (cause) {
    const remedy = "check that the node does not use this VLAN itself";
    throw new Error(`cannot set up VLAN ${vlan} on ${uplink}: ${errorText(cause)}; ${remedy}`, { cause });
  }
}

/** Makes the task's tap on its tenant's bridge and resolves with its name. Null as for {@link tenantBridge}. */
export async function attachTap(
  task: { readonly id: string; readonly vlan: number | null },
  owner?: number,
): Promise<string | null> {
  const bridge = await tenantBridge(task.vlan);
  if (bridge === null) return null;
  const tap = tapName(task.id);
  await makeTap(tap, owner);
  await bringUp(tap, "master", bridge);
  return tap;
}

/** Any user can attach to a tap that has no owner, while its machine is down. */
export async function makeTap(name: string, owner = process.getuid?.()): Promise<void> {
  if (!isInterface(name)) await ip("tuntap", "add", "dev", name, "mode", "tap", "user", `${owner}`);
}

export async function removeTap({ id }: { readonly id: string }): Promise<void> {
  if (isInterface(tapName(id))) await ip("link", "delete", "dev", tapName(id));
}

/** An interface's name has at most 15 characters. */
export const tapName = (id: string): string => `ae-${createHash("sha256").update(id).digest("hex").slice(0, 12)}`;

export const isInterface = (name: string): boolean => existsSync(`/proc/sys/net/ipv4/conf/${name}`);

/** The node stays out of the VLAN: without IPv6 and an address, the reverse path filter drops what is sent to the node or through it. */
export async function bringUp(name: string, ...settings: readonly string[]): Promise<void> {
  await writeFile(`/proc/sys/net/ipv4/conf/${name}/rp_filter`, "1");
  if (existsSync("/proc/sys/net/ipv6")) await writeFile(`/proc/sys/net/ipv6/conf/${name}/disable_ipv6`, "1");
  await ip("link", "set", "dev", name, ...settings, "up");
}
