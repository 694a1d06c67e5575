/**
 * Releases before 0.9.0 came with a Node that needs no libatomic.so.1, so their machines may lack it. `cluster upgrade` installs it where it
 * can log in. Elsewhere the old member or agent refuses the bundle, because it tries a bundle's Node before it restarts.
 */
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import { asAnswer } from "@aether/cloud/internal/hosts/failure";
import { nodeOf, readInstallations } from "@aether/cloud/internal/hosts/installations";
import type { Logins } from "@aether/cloud/internal/hosts/logins";
import { preamble } from "@aether/cloud/internal/hosts/scripts";
import { compareVersions } from "@aether/core/internal/cluster/upgrade/versions";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { installTimeoutMs, nodeLibraryScript } from "@aether/core/internal/config/package-script";
import { isLoopback, parseAddress } from "@aether/core/internal/kernel/address";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { onHosts, ownLogins } from "../../base/provider/hosts-access.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** A member or an agent that the upgrade restarts. */
export interface RestartingNode {
  readonly name: string;
  readonly version?: string | null | undefined;
  readonly address: string | null;
}

export interface LibraryPlan {
  /** The nodes on whose machines the command installs the library, if it is missing. */
  readonly install: readonly string[];
  /** The nodes whose machines it cannot log in to. */
  readonly byHand: readonly string[];
}

export interface Machines {
  /** By the name of their node. Each has a login. */
  readonly hosts: ReadonlyMap<string, Host>;
  readonly logins: Pick<Logins, "run">;
  readonly close?: () => Promise<void>;
}

const library = "libatomic.so.1";
const installCommand = "sudo apt-get install libatomic1 (or dnf install libatomic)";

export const isBeforeNodeLibrary = (version: string): boolean => compareVersions(version, "0.9.0-0") < 0;

/** A node on this computer has the library, as this command's own Node has. */
export function listLackingNodes(nodes: readonly RestartingNode[], targetVersion: string): readonly string[] {
  if (isBeforeNodeLibrary(targetVersion)) return [];
  const old = nodes.filter(({ version }) => typeof version === "string" && isBeforeNodeLibrary(version));
  const remote = old.filter(({ address }) => !isLoopback(parseAddress(address ?? "")?.host ?? address ?? ""));
  return [...new Set(remote.map(({ name }) => name))];
}

/** Logs in nowhere. */
export async function planLibrary(cluster: string, shell: Shell, nodes: readonly string[]): Promise<LibraryPlan> {
  if (nodes.length === 0) return { install: [], byHand: [] };
  const { hosts, close } = await openMachines(cluster, shell);
  await close?.();
  return { install: nodes.filter((node) => hosts.has(node)), byHand: nodes.filter((node) => !hosts.has(node)) };
}

export function renderLibraryPlan({ install, byHand }: LibraryPlan): string {
  const lines: string[] = [];
  if (install.length > 0)
    lines.push(`the new Node needs ${library}: it is installed first, if missing, on ${install.join(", ")}\n`);
  if (byHand.length > 0) lines.push(warnOfMachines(byHand, "there is no login"));
  return lines.join("");
}

const warnOfMachines = (nodes: readonly string[], cause: string): string =>
  `warning: the new Node needs ${library}, which cannot be installed on ${nodes.join(", ")}: ${cause}\n  run there first: ${installCommand}\n`;

export async function installLibrary(cluster: string, shell: Shell, { install }: LibraryPlan): Promise<void> {
  if (install.length === 0) return;
  const machines = await openMachines(cluster, shell);
  try {
    await installOnMachines(machines, install, (text) => shell.err(text));
  } finally {
    await machines.close?.();
  }
}

/** Fails if a machine certainly lacks the library. A failed login is only a warning, because the machine may have it. */
export async function installOnMachines(
  { hosts, logins }: Machines,
  nodes: readonly string[],
  warn: (text: string) => void,
): Promise<void> {
  const wanted = [...hosts].filter(([node]) => nodes.includes(node));
  await sideBySide(wanted, async ([node, host]) => {
    const script = preamble + nodeLibraryScript;
    const failure = await logins.run(host, "install libatomic", script, undefined, installTimeoutMs).catch(asAnswer);
    if (!(failure instanceof CloudFailure)) return;
    const cause = printable(failure.message);
    if (!cause.includes(library)) return warn(warnOfMachines([node], cause));
    throw new Failure(exit.failed, `${node}: ${cause}`, "nothing has restarted; then run this again");
  });
}

/** Gives an old node's refusal of the bundle its remedy. That node only repeats the error of the system's loader. */
export function explainMissingLibrary(error: unknown): never {
  if (!(error instanceof Failure) || !error.message.includes(`${library}: cannot open`)) throw error;
  const hint = `that node runs as before; run on its machine: ${installCommand}; then run this again`;
  throw new Failure(error.code, error.message, hint, error.reason);
}

async function openMachines(cluster: string, shell: Shell): Promise<Machines> {
  const folder = clusterFolder(shell.home, cluster);
  const journal = await readJournal(folder.journal);
  const hosts = new Map<string, Host>();
  const own = { hosts, logins: ownLogins(shell.env) };
  if (journal?.hosts !== undefined) {
    for (const record of await onHosts(() => readInstallations(folder.installations))) {
      const host = journal.hosts.inventory.find(({ name }) => name === record.host);
      if (host !== undefined && host.login !== null && record.abandoned !== true) hosts.set(nodeOf(record), host);
    }
  }
  if (journal?.cloud === undefined) return own;
  try {
    // Clouds are loaded only for clusters that are in one.
    const { openCloudHosts } = await import("../../base/provider/cloud-hosts.ts");
    const { machines, logins, close } = await openCloudHosts(journal, folder, shell);
    for (const { host, instance } of machines)
      if (host.login !== null && instance.state === "running") hosts.set(host.name, host);
    return { hosts, logins, close };
  } catch (error) {
    // An operator needs neither the vendor's credentials nor the cluster secret to upgrade.
    if (error instanceof Failure) return own;
    throw error;
  }
}
