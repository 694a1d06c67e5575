/**
 * Lasting addresses in the kernel of a root agent: a local route for each, and one nftables table for each agent. `hosts` are those IP
 * addresses. A forward is one port of one: the table leads it straight to the instances, or to the agent's relay, a proxy process.
 */
import { existsSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { failureMessage, ifNotInstalled, runTool, tolerateIf } from "../../workloads/runtime/tool.ts";
import type { Forward } from "./table.ts";

/** Files in the run folder, whose name the table takes. They hold the path of the agent's data folder, the routed addresses and the rules. */
const ownerFile = "owner";
const hostsFile = "routes";
const rulesFile = "rules.nft";
const tool = (program: string, ...words: readonly string[]) => runTool(program, words, { timeout: 20_000 });
const route = (verb: string, host: string) => tool("ip", "route", verb, "local", `${host}/32`, "dev", "lo");
const tableOf = (runFolder: string): string => `${basename(runFolder)}-addresses`;
const hostsIn = (runFolder: string): readonly string[] => textIn(join(runFolder, hostsFile)).match(/[\d.]+/g) ?? [];

/** The rules for the node's own programs, and for what arrives from its containers and its router. */
export interface Translations {
  readonly output: readonly string[];
  readonly prerouting: readonly string[];
}

export const addressFolder = (dataDir: string): ProxyFolder => new ProxyFolder(dataDir, "addresses");
export const httpRelayFolder = (dataDir: string): ProxyFolder => new ProxyFolder(dataDir, "http-relay");

export class Kernel {
  readonly #folder: ProxyFolder;
  readonly #dataDir: string;
  readonly #routed = new Set<string>();
  #rules = "";

  constructor(folder: ProxyFolder, dataDir: string) {
    this.#folder = folder;
    this.#dataDir = dataDir;
  }

  /** Makes these addresses the node's own, and no others. A route, unlike an address of `lo`, stays out of programs' lists of interfaces. */
  async route(hosts: readonly string[]): Promise<void> {
    if (hosts.length === this.#routed.size && hosts.every((host) => this.#routed.has(host))) return;
    const surplus = hostsIn(this.#folder.path).filter((host) => !hosts.includes(host));
    await unroute(surplus);
    for (const host of surplus) this.#routed.delete(host);
    this.#folder.write(ownerFile, this.#dataDir);
    this.#folder.write(hostsFile, hosts.join("\n"));
    for (const host of hosts.filter((one) => !this.#routed.has(one)))
      await route("replace", host).then(() => this.#routed.add(host));
  }

  /** Why the kernel cannot translate addresses, or null. It only checks a sample of rules, and changes nothing in the kernel. */
  lackOfNat(host: string): Promise<string | null> {
    const sides = [{ workload: "", weight: 1, instances: [{ host, port: 1 }] }];
    const sample = { service: "", host, port: 1, relayPort: 1, protocol: "tcp", isDirect: true, subnets: [], sides } as const;
    this.#folder.write(rulesFile, renderRules(tableOf(this.#folder.path), [host], translationsOf([sample])));
    return failureMessage(tool("nft", "--check", "--file", this.#folder.pathOf(rulesFile)));
  }

  /** Replaces the table's rules in one transaction. Open connections keep their instance. */
  async translate(hosts: readonly string[], chains: Translations): Promise<void> {
    const rules = renderRules(tableOf(this.#folder.path), hosts, chains);
    if (rules === this.#rules) return;
    this.#folder.write(rulesFile, rules);
    await tool("nft", "--file", this.#folder.pathOf(rulesFile));
    this.#rules = rules;
  }

  /** A firewall that is reloaded may flush all tables. The next calls then make everything again. */
  async verify(): Promise<void> {
    if (this.#rules === "") return;
    const listed = await tool("nft", "list", "chain", "ip", tableOf(this.#folder.path), "output").catch(() => "");
    if (!listed.includes("dnat")) this.forget();
  }

  forget(): void {
    this.#rules = "";
    this.#routed.clear();
  }
}

/** Removes the table and the routes that the agent of this data folder has made, and ends its relay. */
export async function clearAddresses(dataDir: string): Promise<void> {
  const folder = addressFolder(dataDir);
  if (!folder.exists) return;
  await httpRelayFolder(dataDir).clear();
  if (folder.read(rulesFile) !== "") await deleteTable(tableOf(folder.path));
  await unroute(hostsIn(folder.path));
  await folder.clear();
}

/** Removes the tables of agents whose data folder is gone. An agent that has merely died still has workloads, which need its table. */
export async function clearStaleTables({ path }: ProxyFolder): Promise<void> {
  const tables = await tool("nft", "list", "tables", "ip").catch(() => "");
  for (const [, name = ""] of tables.matchAll(/^table ip (aether-[\da-f]{16})-addresses$/gm)) {
    const runFolder = join(dirname(path), name);
    if (runFolder === path || existsSync(textIn(join(runFolder, ownerFile)))) continue;
    await deleteTable(tableOf(runFolder));
    await unroute(hostsIn(runFolder));
    rmSync(runFolder, { recursive: true, force: true });
  }
}

const deleteTable = (name: string) => failureMessage(tool("nft", "delete", "table", "ip", name));

async function unroute(hosts: readonly string[]): Promise<void> {
  const isAbsent = async (host: string): Promise<boolean> =>
    !(await tool("ip", "route", "show", "table", "local", "exact", `${host}/32`).catch(ifNotInstalled));
  for (const host of hosts) await route("delete", host).catch(tolerateIf(() => process.getuid?.() !== 0 || isAbsent(host)));
}

/** `match` narrows each rule to some callers. */
export function translationsOf(forwards: readonly Forward[], match = ""): Translations {
  const ofContainers = forwards.filter(({ subnets }) => subnets.length > 0);
  return {
    output: forwards.flatMap((forward) => translations(forward, match)),
    prerouting: ofContainers.flatMap((forward) => translations(forward, `${match}ip saddr { ${forward.subnets.join(", ")} } `)),
  };
}

/** Only addresses and numbers get into the text. Chains of the type nat see only a connection's first packet. */
function renderRules(table: string, hosts: readonly string[], { output, prerouting }: Translations): string {
  const all = `{ ${hosts.join(", ")} }`;
  // Any other port would lead to a program that listens on all of the node's addresses. At port 1 nothing does, so the kernel refuses.
  const lines = (rules: readonly string[]): string =>
    [...rules, `ip daddr ${all} meta l4proto { tcp, udp } dnat to :1`].join("\n    ");
  return `add table ip ${table}
flush table ip ${table}
table ip ${table} {
  chain output {
    type nat hook output priority -100;
    ${lines(output)}
  }
  chain prerouting {
    type nat hook prerouting priority -100;
    ${lines(prerouting)}
  }
  # A process dials from the lasting address itself, which no other node knows.
  chain postrouting {
    type nat hook postrouting priority 100;
    ip saddr ${all} oifname != "lo" ct status dnat masquerade
  }
}
`;
}

/** The rules of one forward. Each side, a release, takes its weight's share of the connections that the sides before it have left. */
function translations({ host, port, relayPort, protocol, isDirect, sides }: Forward, sources: string): readonly string[] {
  const match = `${sources}ip daddr ${host} ${protocol === "udp" ? "udp" : "tcp"} dport ${port}`;
  if (!isDirect) return [`${match} dnat to ${host}:${relayPort}`];
  return sides.map(({ weight, instances }, at) => {
    const rest = sides.slice(at).reduce((sum, side) => sum + side.weight, 0);
    const share = weight < rest ? ` numgen random mod ${rest} < ${weight}` : "";
    const targets = instances.map((instance, turn) => `${turn} : ${instance.host} . ${instance.port}`).join(", ");
    return `${match}${share} dnat ip addr . port to numgen random mod ${instances.length} map { ${targets} }`;
  });
}
