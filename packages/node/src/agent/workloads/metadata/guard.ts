/**
 * Keeps this node's workloads from a cloud's metadata service, unless their files ask for it. Every root agent loads the table, because
 * it cannot know all clouds. Only a machine that is known to be in a cloud refuses work for lack of it.
 * See docs/internals/workloads.md.
 */
import { statSync } from "node:fs";
import { dirname } from "node:path";
import { isLoopback } from "@aether/core/internal/kernel/address";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { openMetadataLabel } from "@aether/core/internal/workloads/spec/cloud-metadata";
import { textIn } from "@aether/system/internal/read-or-empty";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import type { AgentPorts } from "../../ports.ts";
import { SerialUpdates } from "../../serial-updates.ts";
import { KeptTable } from "../private-ports/kept-table.ts";
import { unifiedPlaceOf } from "../runtime/cgroups.ts";
import { readContainerSubnets } from "../runtime/container/engine-choice.ts";
import { isMetadataDeniedBySystemd } from "../runtime/denied-addresses.ts";
import type { Runtimes } from "../runtime/list.ts";
import { hasOwnInterface, isInEngineNetwork } from "../runtime/own-interface.ts";
import { lackOfPortFilter } from "../runtime/port-filter.ts";
import type { Task } from "../runtime/runtime.ts";
import { isInstalled, nft } from "../runtime/tool.ts";
import { renderMetadataRules, type CgroupPlace, type MetadataFilter } from "./rules.ts";

export interface MetadataGuardOptions extends Pick<AgentPorts, "log"> {
  readonly node: string;
  readonly dataDir: string;
  /** The IP address at which workloads answer. */
  readonly address: () => Promise<string>;
  readonly labels: () => Readonly<Record<string, string>>;
  readonly tasks: () => readonly Task[];
  /** Of the task's latest start. */
  readonly cgroupsOf: (task: Task) => readonly string[];
  /** Of a running container in its engine's network. */
  readonly sourceAddressOf: (task: Task) => Promise<string | undefined>;
}

/** With the remedy, a reason must fit the 200 characters of a bid's lack. */
const reasonCharsMax = 60;
const thisHost = { isInCloud, lackOfFilter: lackOfPortFilter, readSubnets: readContainerSubnets };

export const metadataTable = (dataDir: string, run = nft, nftCommand?: readonly string[]): KeptTable =>
  new KeptTable(new ProxyFolder(dataDir, "cloud-metadata"), "metadata", run, nftCommand);

/** The guard of all that these runtimes start. */
export function guardMetadata(
  node: Omit<MetadataGuardOptions, "labels" | "cgroupsOf" | "sourceAddressOf"> & { readonly runtimes: Runtimes },
): MetadataGuard {
  const { runtimes } = node;
  const guard = new MetadataGuard({
    ...node,
    labels: () => runtimes.nodeLabels(),
    cgroupsOf: (task) => runtimes.launcher.locate(task).cgroups,
    sourceAddressOf: async (task) => (await runtimes.of(task)).sourceAddressOf?.(task),
  });
  runtimes.launcher.beforeRun = guard.beforeRun;
  return guard;
}

export class MetadataGuard {
  readonly #options: MetadataGuardOptions;
  readonly #table: KeptTable;
  readonly #host: typeof thisHost;
  /** By id, the cgroups of all that the launcher has started, or is about to. */
  readonly #cgroups = new Map<string, readonly string[]>();
  readonly #subnetsByTenant = new Map<string | null, readonly string[]>();
  /** Each resolves with why it failed, or null. */
  readonly #updates = new SerialUpdates(async () => {
    const why = await this.#writeTable().then(() => null, errorText);
    this.#report(why !== null && this.#isNeeded() ? this.#refusalFor(why) : null);
    return why;
  });
  #label: string | undefined;
  #hasAllowedAddresses = false;
  #isClosed = false;
  #reportedFault: string | null = null;

  constructor(options: MetadataGuardOptions, table = metadataTable(options.dataDir), host = thisHost) {
    this.#options = options;
    this.#table = table;
    this.#host = host;
    table.onDeleted = () => void this.check();
  }

  /** Why the node must take no further workload, or null. */
  async findLack(): Promise<string | null> {
    if (!this.#isNeeded() || !(await this.#isWanted())) return null;
    const why = process.getuid?.() === 0 ? await this.#host.lackOfFilter() : "its agent does not run as root";
    return why === null ? null : this.#refusalFor(why);
  }

  /** The launcher calls it when a program's cgroups exist, and before the program runs. */
  beforeRun = async (id: string, cgroups: readonly string[]): Promise<void> => {
    if (process.getuid?.() !== 0) return;
    this.#cgroups.set(id, cgroups);
    if (!(await this.#isWanted())) return;
    const task = this.#options.tasks().find((each) => each.id === id);
    const why = (await this.#renewSubnets(task).then(() => null, errorText)) ?? (await this.#updates.request());
    // A node without nft has taken its instances under an earlier release. An upgrade must not keep those down after their next restart.
    if (why !== null && this.#host.isInCloud() && isInstalled("nft")) throw new Error(this.#refusalFor(why));
  };

  /** The first view covers the instances of an earlier agent, and a later one may change the node's label. */
  viewChanged(): void {
    const label = this.#options.labels()[openMetadataLabel] ?? "";
    if (label === this.#label) return;
    this.#label = label;
    void this.#updates.request();
  }

  /** An allowed container has its address only after its start, and another container may get it after its end. */
  tasksChanged(): void {
    if (this.#hasAllowedAddresses || this.#options.tasks().some(asksForService)) void this.#updates.request();
  }

  /** Call it every few seconds: it restores what a firewall has flushed, and repeats what has failed. */
  async check(): Promise<void> {
    this.#table.doubt();
    await this.#updates.request();
  }

  /** Leaves the table in the kernel, as the workloads run on. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#updates.settle();
    this.#table.close();
  }

  /** Somebody may have pruned the engine's network, and the new one may have another subnet. */
  async #renewSubnets(task: Task | undefined): Promise<void> {
    if (task === undefined || !isInEngineNetwork(task)) return;
    this.#subnetsByTenant.set(task.tenant, await this.#host.readSubnets(this.#options.dataDir, task.tenant));
  }

  #isNeeded(): boolean {
    return this.#host.isInCloud() && !isMetadataDeniedBySystemd();
  }

  /** A local cluster runs on somebody's own computer, whose firewall it leaves alone. */
  async #isWanted(): Promise<boolean> {
    if (this.#options.labels()[openMetadataLabel] === "yes") return false;
    // A node without a route to the members does not know its address, and must still start its instances.
    return !isLoopback(await this.#options.address().catch(() => this.#options.tasks()[0]?.host ?? ""));
  }

  async #writeTable(): Promise<void> {
    if (this.#isClosed || process.getuid?.() !== 0) return;
    const tasks = this.#options.tasks();
    const cgroups = this.#listCgroups(tasks);
    const filter = cgroups.size > 0 && (await this.#isWanted()) ? await this.#buildFilter(tasks, cgroups) : undefined;
    this.#hasAllowedAddresses = (filter?.allowedAddresses.length ?? 0) > 0;
    if (filter === undefined) await this.#table.remove();
    else await this.#table.loadRules((table) => renderMetadataRules(table, filter));
  }

  /** By id, those of version 2 that exist. It forgets the programs that have ended. */
  #listCgroups(tasks: readonly Task[]): ReadonlyMap<string, string> {
    for (const task of tasks) if (!this.#cgroups.has(task.id)) this.#cgroups.set(task.id, this.#options.cgroupsOf(task));
    const present = new Map<string, string>();
    for (const [id, [cgroup = ""]] of this.#cgroups) {
      if (placeOf(cgroup).length > 0) present.set(id, cgroup);
      else this.#cgroups.delete(id);
    }
    return present;
  }

  async #buildFilter(tasks: readonly Task[], cgroups: ReadonlyMap<string, string>): Promise<MetadataFilter> {
    const allowed = tasks.filter(asksForService);
    const oneOfEachTenant = new Map(tasks.filter(isInEngineNetwork).map((task) => [task.tenant, task]));
    return {
      parents: [...new Set([...cgroups.values()].map((cgroup) => dirname(cgroup)))].toSorted().flatMap(placeOf),
      subnets: (await Promise.all([...oneOfEachTenant.values()].map((task) => this.#subnetsOf(task)))).flat(),
      allowedCgroups: allowed.flatMap(({ id }) => placeOf(cgroups.get(id) ?? "")),
      allowedAddresses: (await Promise.all(allowed.map((task) => this.#addressesOf(task)))).flat(),
    };
  }

  /** An engine that does not answer must not leave the service open to other workloads. The next update asks it again. */
  async #subnetsOf(task: Task): Promise<readonly string[]> {
    if (!this.#subnetsByTenant.has(task.tenant)) await this.#renewSubnets(task).catch(() => undefined);
    return this.#subnetsByTenant.get(task.tenant) ?? [];
  }

  async #addressesOf(task: Task): Promise<readonly string[]> {
    if (hasOwnInterface(task)) return [task.network?.address ?? []].flat();
    // A container that does not run has no address.
    const address = isInEngineNetwork(task) ? await this.#options.sourceAddressOf(task).catch(() => undefined) : undefined;
    return address ? [address] : [];
  }

  #refusalFor(why: string): string {
    const remedy = `fix that, or accept it: aether node label ${this.#options.node} ${openMetadataLabel}=yes`;
    return `it cannot close the cloud's metadata service: ${why.slice(0, reasonCharsMax)}; ${remedy}`;
  }

  #report(fault: string | null): void {
    if (fault === this.#reportedFault) return;
    this.#reportedFault = fault;
    if (fault === null) this.#options.log.info("metadata-closed", {});
    else this.#options.log.warn("metadata-not-closed", { why: fault });
  }
}

const asksForService = ({ template }: Task): boolean => template.cloudMetadata === true;

/** As a list of at most one: nft refuses all rules if a cgroup is missing. */
function placeOf(cgroup: string): readonly CgroupPlace[] {
  const place = unifiedPlaceOf([cgroup]);
  const inode = place && statSync(cgroup, { throwIfNoEntry: false })?.ino;
  return place === undefined || inode === undefined ? [] : [{ ...place, inode }];
}

/** It asks no address. cloud-init names the cloud that it has found, and some images of these vendors come without cloud-init. */
function isInCloud(): boolean {
  const cloud = textIn("/run/cloud-init/cloud-id").trim();
  return (
    !["", "none", "nocloud"].includes(cloud) || /^(?:Amazon EC2|Google|Hetzner)/.test(textIn("/sys/class/dmi/id/sys_vendor"))
  );
}
