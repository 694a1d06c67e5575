/** Chooses the watchdog, after the kernel's watchdog/watchdog-api.rst and ABI/testing/sysfs-class-watchdog. Only the deadman feeds it. */
import { accessSync, constants, readlinkSync, realpathSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { releaseHardwareWatchdogs, trialWatchdogs } from "../../../host/boot/trial-watchdogs.ts";
import type { AgentPorts } from "../../ports.ts";
import { runTool, ToolError } from "../../workloads/runtime/tool.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";

export interface Watchdog {
  readonly device: string;
  readonly timeoutMs: number;
  /** Something, such as a hypervisor, can pause the watchdog together with the singletons. */
  readonly virtual: boolean;
}

export interface WatchdogHost {
  /** The folder that holds dev, proc and sys. */
  readonly root: string;
  readonly run: (program: string, words: readonly string[]) => Promise<string>;
}

const thisHost: WatchdogHost = { root: "/", run: (program, words) => runTool(program, words, { timeout: 5_000 }) };
const timeoutSeconds = { wanted: 15, min: 5, max: 600 };
/** PROC_PID_INIT_INO in the kernel's proc_ns.h. */
const hostPidNamespace = "pid:[4026531836]";

/** `setting` is "off", "auto" or a path. "auto" prefers hardware, and takes none in a container: it would reset the host. */
export async function findWatchdog(setting: string, log: AgentPorts["log"], host = thisHost): Promise<Watchdog | null> {
  if (setting === "off" || (setting === "auto" && isContained(host))) return null;
  const names = namesIn(join(host.root, "sys/class/watchdog"), /^watchdog\d+$/).toSorted(
    (a, b) => Number(isSoftware(host, a)) - Number(isSoftware(host, b)),
  );
  for (const device of setting === "auto" ? names.map((name) => join(host.root, "dev", name)) : [setting]) {
    try {
      const watchdog = await prepare(host, device);
      log.info("watchdog", { ...watchdog, virtual: String(watchdog.virtual) });
      return watchdog;
    } catch (error) {
      log.warn("watchdog-unused", { device, why: reasonOf(error) });
    }
  }
  return null;
}

/** The same, after a system's trial has given up its hardware watchdogs. Call it only to feed the result at once. */
export async function claimWatchdog(setting: string, log: AgentPorts["log"], host = thisHost): Promise<Watchdog | null> {
  if (setting !== "off") await releaseHardwareWatchdogs(host.root);
  return findWatchdog(setting, log, host);
}

async function prepare(host: WatchdogHost, device: string): Promise<Watchdog> {
  const { wanted, min, max } = timeoutSeconds;
  accessSync(device, constants.W_OK);
  if (statSync(device).isFIFO()) return { device, timeoutMs: wanted * 1_000, virtual: true };
  const name = basename(realpathSync(device));
  const read = (attribute: string): string => attributeOf(host, name, attribute);
  // wdctl opens the device, which arms it. So sysfs must first show that it can be disarmed.
  if (read("nowayout") === "") throw new Error("/sys/class/watchdog does not describe it; name a device such as /dev/watchdog0");
  if (read("nowayout") !== "0") throw new Error("it cannot be disarmed; load its driver with nowayout=0");
  const feeder = (await trialWatchdogs(host.root)).get(name);
  if (feeder === 0) throw new Error("it ends the trial of this system");
  // The watchdog guards the system's trial until a singleton needs it. Describe it as it will be after that takeover.
  if (feeder !== undefined) return { device, timeoutMs: wanted * 1_000, virtual: !(await isBareMetal(host)) };
  if (read("state") !== "inactive") throw new Error("it is in use; if by systemd, set RuntimeWatchdogSec=0 in system.conf");
  if (!(await host.run("wdctl", [device])).includes("MAGICCLOSE"))
    throw new Error("its driver has no magic close, so it would stop with a deadman that is killed");
  await host.run("wdctl", ["--settimeout", String(wanted), device]).catch(() => undefined);
  const seconds = Number(read("timeout"));
  if (!(seconds >= min && seconds <= max)) throw new Error(`its timeout is ${seconds} s; set one from ${min} to ${max} s`);
  return { device, timeoutMs: seconds * 1_000, virtual: isSoftware(host, name) || !(await isBareMetal(host)) };
}

/** False when in doubt. Only x86 has a CPU flag that reveals a hypervisor. */
async function isBareMetal(host: WatchdogHost): Promise<boolean> {
  const flags = /^flags\s*:(.*)/m.exec(textIn(join(host.root, "proc/cpuinfo")))?.[1];
  if (isContained(host) || flags?.split(" ").includes("hypervisor") === true) return false;
  return host.run("systemd-detect-virt", ["--quiet"]).then(
    () => false,
    (error: unknown) => flags !== undefined || (error instanceof ToolError && error.exitCode === 1),
  );
}

const attributeOf = ({ root }: WatchdogHost, name: string, attribute: string): string =>
  textIn(join(root, "sys/class/watchdog", name, attribute)).trim();
const isSoftware = (host: WatchdogHost, name: string): boolean => attributeOf(host, name, "identity") === "Software Watchdog";
const isContained = ({ root }: WatchdogHost): boolean => readlinkSync(join(root, "proc/self/ns/pid")) !== hostPidNamespace;
