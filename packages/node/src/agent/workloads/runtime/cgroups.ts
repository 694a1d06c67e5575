/**
 * Control groups of workloads, after the kernel's admin-guide/cgroup-v2.rst. Each task has the cgroup `w-ID`, below a parent that all
 * workloads of this agent share. For root with cgroup v2 and systemd, the parent is a transient unit. Otherwise it lies below the agent's
 * own cgroup, with cgroup v1 in several hierarchies. See docs/internals/workloads.md.
 */
import { hash } from "node:crypto";
import { accessSync, constants, existsSync, mkdirSync, readdirSync, rmdirSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { textIn } from "@aether/system/internal/read-or-empty";
import { runToEndSync } from "@aether/system/internal/run-to-end";
import { listDeniedAddresses } from "./denied-addresses.ts";
import { processOf, sendSignal } from "./processes.ts";

/** 0: no limit. */
export interface Limits {
  readonly cpuMillis: number;
  readonly memoryBytes: number;
}

export interface Confinement {
  /** The workload's folder in each hierarchy, that of version 2 first. */
  readonly cgroups: readonly string[];
  /** The cgroup for the shim, the shell that runs the workload. Empty: the shim stays in the agent's cgroup. */
  readonly shimCgroup: string;
  /** The limits that could not be set. */
  readonly unenforced: PlacementReport["unenforced"];
}

export const cgroupMount = "/sys/fs/cgroup";
const periodUs = 100_000;
const pidsMax = 8_192;
/** The CPU and I/O weight of all workloads together. Members have the default, 100. */
const weight = 50;
const parentInodes = new Map<string, number | undefined>();

/** Makes the cgroups that this agent may make, and sets the limits that they can hold. */
export function confine(dataDir: string, id: string, limits: Limits | null): Confinement {
  const isUnified = existsSync(join(cgroupMount, "cgroup.controllers"));
  const hasSystemd = isUnified && process.getuid?.() === 0 && existsSync("/run/systemd/system");
  const service = hasSystemd ? delegatedService(dataDir) : null;
  const own = isUnified ? ownCgroup("", "") : [...ownCgroup("unified", ""), ...ownCgroup("cpu"), ...ownCgroup("pids")];
  if (isUnified && !hasSystemd) own.forEach(vacate);
  const parents = service === null ? own.map((path) => join(path, nameOf(dataDir))).filter(make) : [service];
  for (const parent of parents.filter(isNew)) {
    enableControllers(parent);
    for (const file of ["cpu.weight", "io.weight"]) writeSetting(parent, file, weight);
    writeSetting(parent, "cpu.shares", (1_024 * weight) / 100);
  }
  // The prefix keeps a workload named "cpu" apart from the kernel's files.
  const cgroups = parents.map((parent) => join(parent, `w-${id}`)).filter(make);
  const unenforced = limits === null ? [] : setLimits(cgroups, limits);
  return { cgroups, shimCgroup: service === null ? "" : join(service, "shims"), unenforced };
}

/** Whether this process has not set up that parent cgroup yet. One that was removed and made again has another inode. */
function isNew(parent: string): boolean {
  const before = parentInodes.get(parent);
  const inode = statSync(parent, { throwIfNoEntry: false })?.ino;
  parentInodes.set(parent, inode);
  return inode !== before;
}

function setLimits(cgroups: readonly string[], { cpuMillis, memoryBytes }: Limits): Confinement["unenforced"] {
  const set = (file: string, value: string | number): boolean => cgroups.some((cgroup) => writeSetting(cgroup, file, value));
  const quotaUs = Math.max(1_000, (cpuMillis * periodUs) / 1_000);
  const isEnforced = {
    cpu: cpuMillis === 0 || set("cpu.max", `${quotaUs} ${periodUs}`) || set("cpu.cfs_quota_us", quotaUs),
    memory: memoryBytes === 0 || set("memory.max", memoryBytes),
  };
  set("memory.swap.max", 0);
  set("memory.oom.group", 1);
  set("pids.max", pidsMax);
  return (["cpu", "memory"] as const).filter((limit) => !isEnforced[limit]);
}

const unifiedMount = (): string =>
  existsSync(join(cgroupMount, "cgroup.controllers")) ? cgroupMount : join(cgroupMount, "unified");

export const lackOfUnified = (): string | null =>
  unifiedMount() === cgroupMount
    ? null
    : "containers need cgroup v2, and this node has cgroup v1 or both; boot it with systemd.unified_cgroup_hierarchy=1";

export const lacksMemoryController = (): boolean => !/\bmemory\b/.test(textIn(join(cgroupMount, "cgroup.controllers")));

export const canMakeUnified = (): boolean => succeeds(() => accessSync(join(unifiedMount(), "cgroup.procs"), constants.W_OK));

/** The cgroup of version 2 among a task's, as nftables names it. */
export function unifiedPlaceOf([cgroup = ""]: readonly string[]): { readonly level: number; readonly path: string } | undefined {
  if (!cgroup.startsWith(`${unifiedMount()}/`)) return undefined;
  return { level: relative(unifiedMount(), cgroup).split("/").length, path: relative(cgroupMount, cgroup) };
}

/** The pids in the cgroup and in all cgroups below it. */
export const pidsIn = (cgroup: string): readonly number[] =>
  listCgroupTree(cgroup).flatMap((path) => (textIn(join(path, "cgroup.procs")).match(/\d+/g) ?? []).map(Number));

export function killAll(cgroup: string): void {
  if (!writeSetting(cgroup, "cgroup.kill", 1)) for (const pid of pidsIn(cgroup)) sendSignal(pid, "SIGKILL");
}

/**
 * A daemon may carry out a start long after its client has died. In a sealed cgroup it cannot make the container's own, and a process that
 * is already on its way stands still. The shim does the same.
 */
export function seal(cgroup: string): void {
  writeSetting(cgroup, "cgroup.max.descendants", 0);
  writeSetting(cgroup, "cgroup.freeze", 1);
}

export function unseal(cgroup: string): void {
  writeSetting(cgroup, "cgroup.max.descendants", "max");
  writeSetting(cgroup, "cgroup.freeze", 0);
}

export const sawOom = (cgroup: string): boolean => /^oom_kill [1-9]/m.test(textIn(join(cgroup, "memory.events")));

/** Removes the cgroup and those below it. It tries the parent too, which succeeds only after its last workload. */
export function removeCgroup(cgroup: string): void {
  // Only systemd may remove a slice: it would not notice, and make the next one without its controllers.
  if (cgroup.endsWith(".slice")) return;
  for (const path of [...listCgroupTree(cgroup), dirname(cgroup)]) succeeds(() => rmdirSync(path));
}

/** Ends the service that holds the agent's workloads, if it has one. */
export const endService = (dataDir: string): void => killAll(serviceCgroup(dataDir));

const nameOf = (dataDir: string): string => `aether-work-${hash("sha256", dataDir).slice(0, 12)}`;
const serviceCgroup = (dataDir: string): string => join(cgroupMount, "system.slice", `${nameOf(dataDir)}.service`);

/** The properties of the systemd unit that holds the workloads. */
export function workUnitProperties(ownUnit: string | undefined): readonly string[] {
  return [
    "Description=Aether workloads",
    "Type=exec",
    "Delegate=yes",
    "TasksMax=infinity",
    // `systemctl restart`, as needrestart runs it after an upgrade, would end every workload. A shutdown still stops the unit.
    "RefuseManualStop=yes",
    // At a shutdown the agent ends first, or it would take the end of its workloads for their own.
    ...(ownUnit?.startsWith("aether") === true ? [`Before=${ownUnit}`, "After=network.target"] : []),
    ...sharedProperties(),
  ];
}

/** Those that the slice of Docker's containers has too. */
export const sharedProperties = (denied = listDeniedAddresses()): readonly string[] => [
  `CPUWeight=${weight}`,
  `IOWeight=${weight}`,
  ...(denied.length === 0 ? [] : [`IPAddressDeny=${denied.join(" ")}`]),
];

/** The words of systemctl that give them to a running unit. An empty list comes first, because addresses would be added to the earlier ones. */
export const setSharedProperties = (unit: string): readonly string[] => [
  "set-property",
  "--runtime",
  unit,
  "IPAddressDeny=",
  ...sharedProperties(),
];

/**
 * Starts a separate systemd unit for the workloads, and returns its cgroup. A cgroup that passes controllers on takes no process, so systemd
 * could not restart an agent whose own unit held the workloads.
 */
function delegatedService(dataDir: string): string | null {
  const cgroup = serviceCgroup(dataDir);
  const ownUnit = /([\w.-]+\.service)$/m.exec(textIn("/proc/self/cgroup"))?.[1];
  const options = workUnitProperties(ownUnit).map((one) => `--property=${one}`);
  if (!existsSync(cgroup))
    runToEndSync("systemd-run", ["--collect", `--unit=${nameOf(dataDir)}`, ...options, "sleep", "infinity"], { timeout: 10_000 });
  // An earlier agent has started the unit, and may have denied other addresses.
  else if (!parentInodes.has(cgroup)) runToEndSync("systemctl", setSharedProperties(basename(cgroup)), { timeout: 10_000 });
  if (!make(join(cgroup, "shims"))) return null;
  // Move the unit's own `sleep` down too, so that the unit's cgroup has no process.
  for (const pid of textIn(join(cgroup, "cgroup.procs")).match(/\d+/g) ?? []) writeSetting(cgroup, "shims/cgroup.procs", pid);
  return cgroup;
}

/**
 * This process's cgroup in the hierarchy that is mounted at `folder`, as a list of at most one. The hierarchy of version 2 has the
 * controller "". The level that `vacate` has added is left out.
 */
function ownCgroup(folder: string, controller = folder): readonly string[] {
  return [...textIn("/proc/self/cgroup").matchAll(/^\d+:([^:]*):(.*?)(?:\/aether-agent)?$/gm)]
    .filter(([, controllers = ""]) => controllers.split(",").includes(controller))
    .map(([, , path = ""]) => join(cgroupMount, folder, path))
    .filter((path) => existsSync(join(path, "cgroup.procs")));
}

/**
 * A cgroup that has processes cannot pass controllers on. So an agent that has its cgroup to itself moves one level down. The root cgroup,
 * which has no file `cgroup.type`, is exempt from that rule.
 */
function vacate(cgroup: string): void {
  if (existsSync(join(cgroup, "cgroup.type"))) {
    const pids = (textIn(join(cgroup, "cgroup.procs")).match(/\d+/g) ?? []).map(Number);
    const isAlone = pids.every((pid) => pid === process.pid || processOf(pid)?.parent === process.pid);
    if (!isAlone || !make(join(cgroup, "aether-agent"))) return;
    for (const pid of pids) writeSetting(cgroup, "aether-agent/cgroup.procs", pid);
  }
  enableControllers(cgroup);
}

function enableControllers(cgroup: string): void {
  for (const controller of ["memory", "cpu", "pids", "io"]) writeSetting(cgroup, "cgroup.subtree_control", `+${controller}`);
}

/** Children first. */
function listCgroupTree(cgroup: string): readonly string[] {
  try {
    const children = readdirSync(cgroup, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    return [...children.flatMap(({ name }) => listCgroupTree(join(cgroup, name))), cgroup];
  } catch {
    return [];
  }
}

const make = (cgroup: string): boolean => existsSync(cgroup) || succeeds(() => mkdirSync(cgroup));
export const writeSetting = (cgroup: string, file: string, value: string | number): boolean =>
  existsSync(join(cgroup, file)) && succeeds(() => writeFileSync(join(cgroup, file), String(value), { flag: "r+" }));

function succeeds(act: () => void): boolean {
  try {
    act();
    return true;
  } catch {
    return false;
  }
}

export function setCpuWeight(cgroups: readonly string[], cpuWeight: number): void {
  for (const cgroup of cgroups)
    if (!writeSetting(cgroup, "cpu.weight", cpuWeight)) writeSetting(cgroup, "cpu.shares", Math.round((1_024 * cpuWeight) / 100));
}
