/**
 * A firewall that flushes all rules also takes Docker's, and Docker writes them only when it starts. Its containers then reach no other host,
 * and it can make no network and publish no port. So the agent remembers Docker's rules, and loads them again.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { parseJson } from "@aether/core/internal/kernel/json";
import { textIn } from "@aether/system/internal/read-or-empty";
import { ifNotInstalled, runTool } from "../../tool.ts";
import { inspect } from "./api.ts";

interface Container {
  readonly Id: string;
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>> | null };
}

interface Remembered {
  /** The boot and the daemon's pid. Another daemon may have other settings. */
  readonly daemon: string;
  /** Lines of iptables-save(8). */
  readonly lines: readonly string[];
  /** The container that had each address. */
  readonly owners: Readonly<Record<string, string>>;
}

const ofOwnChain = /^(?::|-A )(DOCKER\S*)/;
const ofCommonChain = /^-A (?:PREROUTING|FORWARD|OUTPUT|POSTROUTING) .*(?:-j DOCKER|-[io] (?:docker0|br-[\da-f]{12}) )/;
/** One in each of its two main tables. Chains are no sign, because `iptables -F` keeps them. */
const mainJumps = [/^-A PREROUTING .*-j DOCKER$/, /^-A FORWARD .*-j DOCKER(?!-USER)/];
const ofTable = /^\*|^COMMIT$/;

export async function checkDockerRules(dataDir: string): Promise<void> {
  const pid = textIn("/var/run/docker.pid");
  if (pid === "" || process.getuid?.() !== 0) return;
  const daemon = textIn("/proc/sys/kernel/random/boot_id") + pid;
  const file = join(dataDir, "docker-rules.json");
  const stored = textIn(file);
  const lines = await readRules();
  // A flush of only one table must not replace what is remembered.
  const kept = mainJumps.filter((jump) => lines.some((line) => jump.test(line)));
  if (kept.length === mainJumps.length) {
    // Only a published port has rules with a container's address. A daemon that does not answer is reported by the probe of the engine.
    const owners = lines.some((line) => line.includes("-j DNAT")) ? await readOwners().catch(() => undefined) : {};
    if (owners === undefined) return;
    const text = JSON.stringify({ daemon, lines, owners } satisfies Remembered);
    if (text !== stored) await writeFile(file, text, { mode: 0o600 });
    return;
  }
  const remembered = parseJson(stored) as Remembered | undefined;
  if (remembered?.daemon === daemon && kept.length === 0) await restore(remembered, lines);
}

async function readRules(): Promise<readonly string[]> {
  const saved = await runTool("iptables-save", [], { maxBuffer: 2 ** 26 }).catch(ifNotInstalled);
  return (saved ?? "").split("\n").filter((line) => [ofOwnChain, ofCommonChain, ofTable].some((kind) => kind.test(line)));
}

async function restore({ lines, owners }: Remembered, present: readonly string[]): Promise<void> {
  // A port of a container that has ended must not lead to the next one with its address.
  const ownersNow = await readOwners();
  const hasChanged = (address: string): boolean => address in owners && owners[address] !== ownersNow[address];
  const isStale = (line: string): boolean => line.startsWith("-A DOCKER ") && (line.match(/[\d.]{7,}/g) ?? []).some(hasChanged);
  // The firewall may have filled a chain such as DOCKER-USER again, and to declare a chain empties it.
  const presentChains = new Set(present.flatMap((line) => /^-A (DOCKER\S*)/.exec(line)?.[1] ?? []));
  const isPresent = (line: string): boolean =>
    presentChains.has(ofOwnChain.exec(line)?.[1] ?? "") || (ofCommonChain.test(line) && present.includes(line));
  const input = `${lines.filter((line) => !isStale(line) && !isPresent(line)).join("\n")}\n`;
  // Tables are loaded one by one. If DOCKER-USER leads to a chain that is gone, the ports that it guards must stay closed.
  await runTool("iptables-restore", ["--noflush", "--wait", "5", "--test"], { input });
  await runTool("iptables-restore", ["--noflush", "--wait", "5"], { input });
}

async function readOwners(): Promise<Remembered["owners"]> {
  const containers = await inspect<readonly Container[]>("/containers/json");
  return Object.fromEntries(
    containers.flatMap(({ Id, NetworkSettings }) =>
      Object.values(NetworkSettings.Networks ?? {}).flatMap(({ IPAddress }) => (IPAddress === "" ? [] : [[IPAddress, Id]])),
    ),
  );
}
