/**
 * A firewall that flushes all rules, or one table, also takes Docker's, and Docker writes them only when it starts. Its containers then reach
 * no other host, and it can make no network and publish no port. So the agent keeps a copy of Docker's rules, and after a flush loads these again:
 * - the common chains, with DOCKER-USER, which may guard ports;
 * - the rules of the bridges that still exist, since they also keep networks apart;
 * - the ports of Aether's own containers that still have the same address, with the rules of the table raw that guard them.
 * The ports of other containers stay closed: the flush may have removed a rule that guarded them.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { parseJson } from "@aether/core/internal/kernel/json";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { ifNotInstalled, runTool } from "../../tool.ts";
import { isOwnNetwork } from "../networks.ts";
import { inspect } from "./api.ts";
import { findRawRules, listPublishedPorts, type RawRule } from "./raw-rules.ts";

interface Container {
  readonly Id: string;
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>> | null };
}

interface Copy {
  /** Another daemon may have other settings. */
  readonly daemon: string;
  /** Lines of iptables-save(8). */
  readonly lines: readonly string[];
  /** Only those of Aether's containers: an operator may delete the others on purpose, to route to a container. */
  readonly rawRules?: readonly RawRule[];
  /** The container that had each address in Aether's networks. */
  readonly owners: Readonly<Record<string, string>>;
}

export interface DockerHost {
  /** The boot and the daemon's pid. Undefined while no daemon runs whose rules the agent can read. */
  identifyDaemon(): string | undefined;
  listInterfaces(): readonly string[];
  listContainers(): Promise<readonly Container[]>;
  readonly run: typeof runTool;
}

const thisHost: DockerHost = {
  identifyDaemon() {
    const pid = textIn("/var/run/docker.pid");
    return pid === "" || process.getuid?.() !== 0 ? undefined : textIn("/proc/sys/kernel/random/boot_id") + pid;
  },
  listInterfaces: () => namesIn("/sys/class/net", /^(?:docker0|br-|veth)/),
  listContainers: () => inspect("/containers/json"),
  run: runTool,
};

const ofOwnChain = /^(?::|-A )(DOCKER\S*)/;
const ofCommonChain = /^-A (?:PREROUTING|FORWARD|OUTPUT|POSTROUTING) .*(?:-j DOCKER|-[io] (?:docker0|br-[\da-f]{12}) )/;
const ofTable = /^\*|^COMMIT$/;
/** One in each of its two main tables. Chains are no sign, because `iptables -F` keeps them. */
const natJump = /^-A PREROUTING .*-j DOCKER$/m;
const filterJump = /^-A FORWARD .*-j DOCKER(?!-USER)/m;
/** An edit of DOCKER-USER changes no interface, so only this finds it. */
const checksPerCopy = 12;

export class DockerRules {
  readonly #file: string;
  readonly #host: DockerHost;
  /** The daemon and the interfaces at the last copy. Each network and each container with rules has an interface. */
  #copiedSetting = "";
  #checksUntilCopy = 0;

  constructor(dataDir: string, host = thisHost) {
    this.#file = join(dataDir, "docker-rules.json");
    this.#host = host;
  }

  /** Call it every few seconds. It usually lists two or three chains, because a host may have many thousands of rules. */
  async check(): Promise<void> {
    const daemon = this.#host.identifyDaemon();
    if (daemon === undefined) return;
    const stored = parseJson(textIn(this.#file)) as Copy | undefined;
    const copy = stored?.daemon === daemon ? stored : undefined;
    // The table raw comes first, so that no port comes back unguarded.
    if (copy !== undefined) await this.#restoreRawRules(copy);
    const hasNat = natJump.test(await this.#listChain("nat", "PREROUTING"));
    if (hasNat && filterJump.test(await this.#listChain("filter", "FORWARD"))) return this.#copyIfDue(daemon, copy);
    if (copy !== undefined) await this.#restore(copy);
  }

  async #copyIfDue(daemon: string, earlier: Copy | undefined): Promise<void> {
    const setting = [daemon, ...this.#host.listInterfaces()].join(" ");
    const hasChanged = setting !== this.#copiedSetting;
    this.#checksUntilCopy -= 1;
    if (!hasChanged && this.#checksUntilCopy > 0) return;
    // Docker makes an interface before its rules, so the next check copies again.
    this.#checksUntilCopy = hasChanged ? 1 : checksPerCopy;
    this.#copiedSetting = setting;
    // Owners come first, so that no rule of an ended container passes for one of its successor. The engine's probe reports a silent daemon.
    const owners = await this.#readOwners().catch(() => undefined);
    const saved = await this.#readAllRules();
    const lines = saved.filter(isOfDocker);
    // A flush of only one table must not replace the copy.
    const isWhole = [natJump, filterJump].every((jump) => lines.some((line) => jump.test(line)));
    if (owners === undefined || !isWhole) return;
    if (earlier !== undefined && listLostRawRules(earlier, saved, owners).length > 0) return;
    const rawRules = findRawRules(splitTables(saved).get("*raw") ?? [], lines).filter(({ address }) => address in owners);
    const text = JSON.stringify({ daemon, lines, rawRules, owners } satisfies Copy);
    if (text !== textIn(this.#file)) await writeFile(this.#file, text, { mode: 0o600 });
  }

  async #restoreRawRules(copy: Copy): Promise<void> {
    const { rawRules = [] } = copy;
    // Docker before 28 has no such rules, and its host may lack the table.
    if (rawRules.length === 0) return;
    const present = new Set((await this.#listChain("raw", "PREROUTING")).split("\n"));
    if (rawRules.every(({ line }) => present.has(line))) return;
    const ownersNow = await this.#readOwners();
    const lost = listLostRawRules(copy, await this.#readAllRules(), ownersNow);
    if (lost.length === 0) return;
    const input = ["*raw", ...lost, "COMMIT\n"].join("\n");
    await this.#host.run("iptables-restore", ["--noflush", "--wait", "5"], { input });
  }

  async #restore({ lines, owners }: Copy): Promise<void> {
    const ownersNow = await this.#readOwners();
    const addresses = Object.keys(owners).filter((address) => owners[address] === ownersNow[address]);
    const interfaces = this.#host.listInterfaces();
    const wanted = splitTables(lines.filter((line) => isStillWanted(line, addresses, interfaces)));
    const present = splitTables((await this.#readAllRules()).filter(isOfDocker));
    const missing = [...wanted].flatMap(([table, rules]) => listMissing(rules, present.get(table) ?? []));
    const input = `${missing.join("\n")}\n`;
    // Tables are loaded one by one. If DOCKER-USER leads to a chain that is gone, the ports that it guards must stay closed.
    await this.#host.run("iptables-restore", ["--noflush", "--wait", "5", "--test"], { input });
    await this.#host.run("iptables-restore", ["--noflush", "--wait", "5"], { input });
  }

  async #listChain(table: string, chain: string): Promise<string> {
    return (await this.#host.run("iptables", ["-w", "5", "-t", table, "-S", chain]).catch(ifNotInstalled)) ?? "";
  }

  async #readAllRules(): Promise<readonly string[]> {
    const saved = await this.#host.run("iptables-save", [], { maxBuffer: 2 ** 26 });
    return saved.split("\n");
  }

  async #readOwners(): Promise<Copy["owners"]> {
    const owners: Record<string, string> = {};
    for (const { Id, NetworkSettings } of await this.#host.listContainers())
      for (const [network, { IPAddress }] of Object.entries(NetworkSettings.Networks ?? {}))
        if (isOwnNetwork(network)) owners[IPAddress] = Id;
    return owners;
  }
}

const isOfDocker = (line: string): boolean => [ofOwnChain, ofCommonChain, ofTable].some((kind) => kind.test(line));

/** The copy's lines of the table raw that `saved` lacks, although their containers still publish ports. */
function listLostRawRules(copy: Copy, saved: readonly string[], ownersNow: Copy["owners"]): readonly string[] {
  const present = new Set(saved);
  // Docker still lists a container while it removes its rules, and nobody would remove a rule that came back then. So the table nat
  // tells which containers go on, unless it was flushed too.
  const hasNat = saved.some((line) => natJump.test(line));
  const publishing = new Set(listPublishedPorts(hasNat ? saved : copy.lines).map(({ address }) => address));
  return (copy.rawRules ?? [])
    .filter(({ address }) => publishing.has(address) && copy.owners[address] === ownersNow[address])
    .map(({ line }) => line)
    .filter((line) => !present.has(line));
}

/** By each table's first line, such as `*nat`. Both main tables have a chain called DOCKER, so they are compared one by one. */
function splitTables(lines: readonly string[]): ReadonlyMap<string, readonly string[]> {
  let table = "";
  return Map.groupBy(lines, (line) => {
    if (line.startsWith("*")) table = line;
    return table;
  });
}

/** The lines to load into one table. */
function listMissing(wanted: readonly string[], present: readonly string[]): readonly string[] {
  // A table with its jump was not flushed. What it lacks was deleted on purpose.
  if (present.some((line) => natJump.test(line) || filterJump.test(line))) return [];
  // The firewall may have filled a chain such as DOCKER-USER again, and to declare a chain empties it.
  const presentChains = new Set(present.flatMap((line) => /^-A (DOCKER\S*)/.exec(line)?.[1] ?? []));
  const isPresent = (line: string): boolean =>
    presentChains.has(ofOwnChain.exec(line)?.[1] ?? "") || (ofCommonChain.test(line) && present.includes(line));
  return wanted.filter((line) => !isPresent(line));
}

/** `addresses`: of the containers whose rules come back. */
function isStillWanted(line: string, addresses: readonly string[], interfaces: readonly string[]): boolean {
  if (line.startsWith("-A DOCKER-USER ")) return true;
  const bridge = /-[io] (br-[\da-f]{12}) /.exec(line)?.[1];
  if (bridge !== undefined && !interfaces.includes(bridge)) return false;
  const container = (/--to-destination ([\d.]+)/.exec(line) ?? /-d ([\d.]+)\/32 /.exec(line))?.[1];
  return container === undefined || addresses.includes(container);
}
