/** Turns a host's facts into preflight checks. Pure. An unknown number is NaN, so `!(x >= limit)` is true for it and `x < limit` is not. */
import { controllerRemedy } from "@aether/core/internal/kernel/controller-remedy";
import { plainLines } from "@aether/system/internal/start-program";
import { labelKeys } from "../contract/labels.ts";
import { passed, refused, warned } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import type { HostFacts } from "./facts.ts";
import { nodeOf, type Installation } from "./installations.ts";
import { uninstaller } from "./scripts.ts";

export interface Expected {
  /** The installations of this cluster. */
  readonly installations: readonly Installation[];
  /** The names of the rest of the inventory. */
  readonly otherHosts: readonly string[];
  /** Whether the host gets an agent in a cluster with the private network. */
  readonly hasPrivateNetwork?: boolean;
  /** Whether the host gets the standard packages with its node. */
  readonly getsPackages?: boolean;
}

export const checkHostFacts = (facts: HostFacts, expected: Expected): readonly PreflightCheck[] =>
  [
    distribution,
    architecture,
    systemd,
    expected.hasPrivateNetwork === true ? wireguard : nftables,
    rsync,
    memory,
    disk,
    syncTime,
    clock,
    leftovers,
    selinux,
  ].flatMap((evaluate) => evaluate(facts, expected));

const mib = 1024;
const gib = 1024 * mib;
const sizeText = (kib: number): string => (kib >= gib ? `${(kib / gib).toFixed(1)} GiB` : `${Math.round(kib / mib)} MiB`);

/** The binaries of Node 26 need glibc 2.28 (BUILDING.md of nodejs/node). */
function distribution({ system, libc, missing }: HostFacts): PreflightCheck {
  const check = "distribution";
  const found = `${system || "unknown"}, ${libc || "no glibc"}`;
  if (!(Number(/^glibc 2\.(\d+)/.exec(libc)?.[1]) >= 28))
    return refused(check, found, "Aether needs Linux with glibc 2.28: Debian 10, Ubuntu 20.04, RHEL 9, or later");
  return missing === "" ? passed(check, found) : refused(check, `${found}, without ${missing}`, "install what is missing");
}

function architecture({ processor, wordBits }: HostFacts): PreflightCheck {
  const check = "architecture";
  if (!["x86_64", "aarch64"].includes(processor)) return refused(check, processor, "Aether runs on x86_64 and aarch64");
  if (wordBits === 32) return refused(check, `${processor}, with a 32-bit system`, "install the 64-bit edition of the system");
  return passed(check, processor);
}

/** systemd.exec(5): STATE_DIRECTORY is set since 240. */
function systemd({ systemd: version }: HostFacts): PreflightCheck {
  const found = Number.isNaN(version) ? "does not run" : `version ${version}`;
  return version >= 240 ? passed("systemd", found) : refused("systemd", found, "the machine must boot with systemd 240 or later");
}

/** Node would crash at each start. Debian's policy has the boolean `allow_execmem`, and Red Hat's `deny_execmem`. Other hosts get no line. */
function selinux({ selinuxNeed }: HostFacts): readonly PreflightCheck[] {
  if (selinuxNeed === undefined) return [];
  return [refused("selinux", "it forbids the executable memory that Node needs", `run there: sudo setsebool -P ${selinuxNeed}`)];
}

/** Only a warning: a machine without it can still be a member, and run what has no private port. */
function nftables({ hasNftables }: HostFacts): PreflightCheck {
  if (hasNftables) return passed("nftables", "installed");
  const hint = "run there: sudo apt-get install nftables (or dnf install nftables)";
  return warned("nftables", "not installed, so this machine will run no workload that has a private port", hint);
}

export const willBeInstalled = "will be installed";

/** What a package manager can bring passes, since it is installed before the node is. */
function wireguard({ missingPackages, wireguard: engine, hasTun, hasPackageManager }: HostFacts): PreflightCheck {
  const check = "wireguard";
  const without = `or do without the private network: [network] mode = "off"`;
  // The kernel is asked with `ip`, so without that program nothing is known of it.
  const isKernelKnown = !missingPackages.includes("iproute");
  if (engine !== "kernel" && isKernelKnown && !hasTun)
    return refused(
      check,
      "the kernel has no WireGuard, and wireguard-go needs /dev/net/tun",
      `boot Linux 5.6 or later, ${without}`,
    );
  const missing = `${missingPackages} ${engine === "none" && isKernelKnown ? "wireguard-go" : ""}`.trim();
  if (missing !== "")
    return hasPackageManager
      ? passed(check, `${willBeInstalled}: ${missing}`)
      : refused(check, `not installed: ${missing}`, `install them, ${without}`);
  return passed(check, engine === "kernel" ? "in the kernel" : "wireguard-go, which is slower than the kernel's of Linux 5.6");
}

/** Only a warning: nothing needs it until a volume is to move. */
function rsync({ hasRsync, hasPackageManager }: HostFacts, { getsPackages }: Expected): PreflightCheck {
  if (hasRsync) return passed("rsync", "installed");
  if (getsPackages === true && hasPackageManager) return passed("rsync", willBeInstalled);
  const hint = "run there: sudo apt-get install rsync (or dnf install rsync)";
  return warned("rsync", "not installed, so no volume can move to or from this machine", hint);
}

/** The limits are below the sizes that the hint names, because the kernel reserves part of a machine's nominal memory. */
function memory({ memoryKib, lacksMemoryController }: HostFacts): PreflightCheck {
  if (lacksMemoryController && memoryKib >= 400 * mib)
    return warned("cgroups", "no limit of memory can be enforced: the cgroup controller memory is off", controllerRemedy);
  if (memoryKib >= 0.85 * gib) return passed("memory", sizeText(memoryKib));
  return (memoryKib >= 400 * mib ? warned : refused)(
    "memory",
    sizeText(memoryKib),
    "a node needs 512 MiB, and should have 1 GiB",
  );
}

function disk({ dataFreeKib, optFreeKib, fileSystem, hasBundle }: HostFacts): PreflightCheck {
  const check = "disk";
  if (["tmpfs", "ramfs", "nfs", "cifs", "smb2"].includes(fileSystem))
    return refused(check, `the data would be on ${fileSystem}`, "mount a local disk at /var/lib/aether");
  if (!hasBundle && !(optFreeKib >= 300 * mib))
    return refused(check, `${sizeText(optFreeKib)} free in /opt`, "the program needs 300 MiB");
  const found = `${sizeText(dataFreeKib)} free`;
  if (dataFreeKib >= 4 * gib) return passed(check, found);
  return (dataFreeKib >= gib ? warned : refused)(check, found, "a node needs 1 GiB, and should have 4 GiB, in /var/lib/aether");
}

function syncTime({ syncMs }: HostFacts): PreflightCheck {
  const check = "sync time";
  if (Number.isNaN(syncMs)) return refused(check, "nothing could be written in /var/lib", "is the disk full or read-only?");
  const found = `${syncMs.toFixed(1)} ms`;
  if (syncMs <= 25) return passed(check, found);
  return (syncMs <= 1000 ? warned : refused)(
    check,
    found,
    "every commit waits for a sync: mount a faster disk at /var/lib/aether",
  );
}

/** A member whose clock is a second off does not lead; with much more, new certificates are refused. */
function clock({ aheadMs }: HostFacts): PreflightCheck {
  const offMs = Math.abs(aheadMs);
  if (offMs <= 1000) return passed("clock", "agrees with this computer's");
  const found = `${Math.round(offMs / 1000)} s ${aheadMs < 0 ? "behind" : "ahead of"} this computer's`;
  return (offMs <= 60_000 ? warned : refused)("clock", found, "on the one that is wrong: sudo timedatectl set-ntp true");
}

function leftovers({ leftovers: paths, claim, hasBundle }: HostFacts, { installations, otherHosts }: Expected): PreflightCheck {
  const check = "leftovers";
  const own = installations.find(({ id }) => id === claim?.id);
  if (own !== undefined && otherHosts.includes(own.host))
    return refused(check, `the same machine as ${own.host}, which has ${nodeOf(own)}`, "a machine has one entry and one node");
  if (own?.abandoned === true) return warned(check, `the former ${nodeOf(own)}`, `aether cluster host clean ${own.host}`);
  if (own !== undefined) return passed(check, `none; it has ${nodeOf(own)} of this cluster`);
  if (claim !== null) {
    const found = plainLines(`${nodeOf(claim)} of a cluster ${claim.labels[labelKeys.cluster]} is installed`).join(" ");
    return refused(check, found, `if that node and its data are no longer needed, run there: sudo sh ${uninstaller}`);
  }
  if (paths !== "") return refused(check, paths, "move these away, or remove them");
  if (!hasBundle) return passed(check, "none");
  return warned(check, "a bundle in /opt/aether, which will be used", "remove it if it is of another version");
}
