/** The checks of a host's settings. None of them keeps a node from bidding, so the worst that they find is a warning. */
import { controllerRemedy } from "@aether/core/internal/kernel/controller-remedy";
import { needrestartException } from "@aether/core/internal/kernel/needrestart";
import type { Finding } from "@aether/core/internal/maintenance/host-check/protocol";
import { namesIn } from "@aether/system/internal/read-or-empty";
import { bondNames } from "../../../host/bonds.ts";
import { confine, lackOfUnified, removeCgroup } from "../../workloads/runtime/cgroups.ts";
import { ifNotInstalled, runTool } from "../../workloads/runtime/tool.ts";
import { lackOfPrograms, ownHost, type HostFacts } from "../../workloads/runtime/trials/causes.ts";
import { enableTimeStep } from "./fix.ts";

const briefly = { timeout: 30_000 };

export async function checkUpgrades(): Promise<Finding> {
  const aptSettings = await runTool("apt-config", ["dump"], briefly).catch(ifNotInstalled);
  const hasDnfTimer = namesIn("/etc/systemd/system/timers.target.wants", /^dnf5?-automatic/).length > 0;
  return evaluateUpgrades(aptSettings ?? "", hasDnfTimer, ownHost);
}

/** `aptSettings` is the output of `apt-config dump`. */
export function evaluateUpgrades(aptSettings: string, hasDnfTimer: boolean, { read, has }: HostFacts): Finding {
  if (has("needrestart") && !read(needrestartException.path).includes("override_rc"))
    return {
      state: "warning",
      found: "needrestart may restart Aether's units after an upgrade",
      remedy: `add to ${needrestartException.path}: ${needrestartException.text.split("\n")[1]}`,
      fix: [{ action: "write", target: needrestartException.path }],
    };
  const hasApt = has("unattended-upgrade") && /^APT::Periodic::Unattended-Upgrade "(?!0")/im.test(aptSettings);
  const found = "unattended upgrades reboot the host without a drain";
  const instead = "and use: aether node reboot";
  if (hasApt && /^Unattended-Upgrade::Automatic-Reboot "(?:true|yes|on|1)"/im.test(aptSettings))
    return { state: "warning", found, remedy: `set Unattended-Upgrade::Automatic-Reboot "false" for apt, ${instead}` };
  if (hasDnfTimer && /^reboot\s*=\s*when-/m.test(read("/etc/dnf/automatic.conf")))
    return { state: "warning", found, remedy: `set reboot = never in /etc/dnf/automatic.conf, ${instead}` };
  return { state: "passed", found: hasApt || hasDnfTimer ? "unattended, without reboots" : "none are unattended" };
}

export async function checkTime(): Promise<Finding> {
  if (!ownHost.has("/run/systemd/system"))
    return {
      state: "unknown",
      found: "only a host with systemd can tell",
      remedy: "check by hand that NTP sets the clock, for example with: chronyc tracking",
    };
  return evaluateTime(await runTool("timedatectl", ["show"], briefly), ownHost);
}

/** `shown` is the output of `timedatectl show`. `NTPSynchronized` is the kernel's word, whichever program sets the clock. */
export function evaluateTime(shown: string, host: HostFacts): Finding {
  const isSet = (property: string): boolean => shown.split("\n").includes(`${property}=yes`);
  if (isSet("NTPSynchronized")) return { state: "passed", found: "the clock is synchronised" };
  if (isSet("NTP"))
    return { state: "warning", found: "the clock is not synchronised yet", remedy: "let UDP port 123 out at the firewall" };
  const found = "nothing synchronises the clock";
  if (isSet("CanNTP")) return { state: "warning", found, remedy: "sudo timedatectl set-ntp true", fix: [enableTimeStep] };
  const { remedy, fix } = lackOfPrograms(["chronyd"], host);
  return { state: "warning", found, remedy, ...(fix && { fix: [...fix, enableTimeStep] }) };
}

const bootWith = (option: string): string =>
  `add ${option} to the kernel's command line (GRUB: /etc/default/grub; Raspberry Pi: /boot/firmware/cmdline.txt), and reboot`;

/** It sets both limits on a cgroup, as for a workload. */
export function checkCgroups(dataDir: string): Finding {
  const { cgroups, unenforced } = confine(dataDir, "host-check", { cpuMillis: 1_000, memoryBytes: 64 * 2 ** 20 });
  cgroups.forEach(removeCgroup);
  if (unenforced.length === 0) return { state: "passed", found: "limits of cpu and memory are enforced" };
  const found = `limits of ${unenforced.join(" and ")} are not enforced`;
  if (lackOfUnified() !== null)
    return { state: "warning", found: `${found}: cgroup v1`, remedy: bootWith("systemd.unified_cgroup_hierarchy=1") };
  const offered = ownHost.read("/sys/fs/cgroup/cgroup.controllers").split(/\s/);
  if (unenforced.some((controller) => !offered.includes(controller)))
    return { state: "warning", found: `${found}: the controller is off`, remedy: controllerRemedy };
  return { state: "warning", found, remedy: "run the agent as root, or in a systemd unit with Delegate=yes" };
}

export const checkSwap = (): Finding => evaluateSwap(ownHost.read("/proc/swaps"));

/** zram is memory, and stalls nothing. */
export function evaluateSwap(swaps: string): Finding {
  const places = [...swaps.matchAll(/^\/\S+/gm)].map(([path]) => path);
  const onDisk = places.filter((path) => !path.startsWith("/dev/zram"));
  if (onDisk.length === 0) return { state: "passed", found: places.length === 0 ? "none" : "only in memory" };
  return {
    state: "warning",
    found: `a member or agent that is swapped out to ${onDisk.join(", ")} can miss its heartbeats`,
    remedy: "sudo swapoff -a, and take the swap out of /etc/fstab",
  };
}

/** Without monitoring a bond's dead port still reads "up", so no other report shows it. */
export function checkBonds(names = bondNames(), { read }: Pick<HostFacts, "read"> = ownHost): Finding {
  const setting = (bond: string, name: string): string => read(`/sys/class/net/${bond}/bonding/${name}`).trim();
  const bonds = names.filter((bond) => setting(bond, "slaves").includes(" "));
  if (bonds.length === 0) return { state: "absent", found: "the host has no bond of several ports" };
  const unmonitored = bonds.filter((bond) => setting(bond, "miimon") === "0" && setting(bond, "arp_interval") === "0");
  if (unmonitored.length === 0) return { state: "passed", found: "each bond monitors its links" };
  return {
    state: "warning",
    found: `no failover without link monitoring: ${unmonitored.join(", ")}`,
    remedy: "set mii-monitor-interval: 100 in netplan, MIIMonitorSec=100ms in networkd, or else miimon=100",
  };
}
