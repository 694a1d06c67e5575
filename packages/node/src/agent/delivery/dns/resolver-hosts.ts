/** The addresses at which the resolver listens. They are always the same for one agent's key and one purpose. */
import { createHmac } from "node:crypto";
import { networkInterfaces } from "node:os";
import { parseAddress } from "@aether/core/internal/kernel/address";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { failureMessage, runTool, tolerateIf } from "../../workloads/runtime/tool.ts";

export const loopbackHost = (key: string, purpose: string): string => `127.${octetsOf(key, purpose).join(".")}`;

export function containerHost(key: string, purpose: string): string {
  const [third, fourth] = octetsOf(key, purpose);
  return `169.254.${32 + (third % 128)}.${fourth}`;
}

/** For the containers outside applications. */
export const commonContainerHost = (key: string): string => containerHost(key, "containers");

/** Three parts of an IPv4 address, each from 1 to 254. */
function octetsOf(key: string, purpose: string): readonly [number, number, number] {
  const digest = createHmac("sha256", key).update(`aether/resolver/${purpose}`).digest();
  const octet = (at: number): number => 1 + (digest.readUInt16BE(2 * at) % 254);
  return [octet(0), octet(1), octet(2)];
}

/** Resolves with false if the computer has that address already. */
export async function addToLoopback(host: string): Promise<boolean> {
  const isThere = async (): Promise<boolean> =>
    (await runTool("ip", ["address", "show", "dev", "lo", "to", `${host}/32`])) !== "";
  return (
    (await runTool("ip", ["address", "add", `${host}/32`, "dev", "lo", "scope", "host"]).catch(tolerateIf(isThere))) !== null
  );
}

export async function removeFromLoopback(host: string): Promise<void> {
  await failureMessage(runTool("ip", ["address", "delete", `${host}/32`, "dev", "lo"]));
}

/** Takes this agent's addresses from `lo`. Those of other agents, and of the host's owner, stay. */
export async function clearResolverHosts(key: string | undefined, tasks: readonly Task[]): Promise<void> {
  const ofTasks = tasks.flatMap(({ resolver }) => parseAddress(resolver?.address ?? "")?.host ?? []);
  const own = new Set([...(key === undefined ? [] : [commonContainerHost(key)]), ...ofTasks]);
  for (const { address } of networkInterfaces()["lo"] ?? [])
    if (own.has(address) && address.startsWith("169.254.")) await removeFromLoopback(address);
}
