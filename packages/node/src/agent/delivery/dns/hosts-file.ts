/** Short names of services stand in a task's own /etc/hosts, so they need no port 53 and resolve while the agent is down. */
import { join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { explainUserNamespaces, withResolver } from "../../workloads/runtime/resolver-mounts.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { failureMessage, runTool } from "../../workloads/runtime/tool.ts";
import { writeInPlace } from "./mounted-file.ts";

export const etcHosts = "/etc/hosts";

/**
 * The node's hosts file with the services added. A service's name is removed from the node's lines, or the C library would return both
 * addresses.
 */
export function hostsText(nodeHosts: string, hosts: NonNullable<Task["hosts"]>): string {
  const kept = nodeHosts.split("\n").flatMap((line) => {
    const [address = "", ...names] = line.replace(/#.*/, "").trim().split(/\s+/);
    const others = names.filter((name) => !Object.hasOwn(hosts, name.toLowerCase()));
    return others.length === 0 ? [] : [address, ...others].join(" ");
  });
  return [...kept, ...Object.entries(hosts).map(([name, address]) => `${address} ${name}`), ""].join("\n");
}

/** Returns its path. */
export function writeHostsFile({ folder, hosts = {} }: Pick<Task, "folder" | "hosts">): string {
  writeInPlace(join(folder, "hosts"), hostsText(textIn(etcHosts), hosts));
  return join(folder, "hosts");
}

/** Why a process of this agent cannot have the file as its /etc/hosts, or null. */
export async function lackOfHostsMount(path: string): Promise<string | null> {
  const resolver = { address: "", nameservers: [], files: { [etcHosts]: path } };
  const [program = "", ...words] = withResolver({ resolver }, ["/bin/sh", "-c", `[ "$0" -ef ${etcHosts} ]`, path]);
  const fault = await failureMessage(runTool(program, words, { timeout: 20_000 }));
  return fault === null ? null : `${fault}${explainUserNamespaces()}`;
}
