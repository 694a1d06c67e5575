/** Gathers facts about a host by running a script on it. The script leaves no files behind. */
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { findPackagesScript, kernelHasWireguard } from "@aether/core/internal/config/package-script";
import { noPackages } from "@aether/core/internal/config/package-settings";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { plainLines } from "@aether/system/internal/start-program";
import { parseAddresses, type HostAddresses } from "./address-checks.ts";
import { parseClaim, type Installation } from "./installations.ts";
import type { Logins } from "./logins.ts";
import { claimFile } from "./scripts.ts";

/** A number that the host did not tell is NaN. */
export interface HostFacts {
  readonly system: string;
  /** "glibc 2.36"; "" for another C library. */
  readonly libc: string;
  /** Programs and libraries that are needed and not there. */
  readonly missing: string;
  /** Whether it has nft, with which an agent keeps ports private. */
  readonly hasNftables: boolean;
  /** The packages of the private network that it lacks, without wireguard-go. */
  readonly missingPackages: string;
  readonly wireguard: "kernel" | "wireguard-go" | "none";
  /** Whether it has /dev/net/tun, which wireguard-go needs. */
  readonly hasTun: boolean;
  /** Whether it has apt-get or dnf. */
  readonly hasPackageManager: boolean;
  /** "podman" or "docker"; "" for neither. */
  readonly containerEngine: string;
  /** Whether it has rsync, with which volumes migrate. */
  readonly hasRsync: boolean;
  /** As `uname -m` says it. */
  readonly processor: string;
  /** Of its programs. A 32-bit Raspberry Pi OS boots a 64-bit kernel. */
  readonly wordBits: number;
  /** Whether cgroup v2 is mounted without the controller `memory`. */
  readonly lacksMemoryController: boolean;
  /** The setting, such as "allow_execmem on", that SELinux needs before it lets Node compile code. Absent if it needs none. */
  readonly selinuxNeed?: string;
  /** The version of systemd; NaN when systemd does not run. */
  readonly systemd: number;
  readonly memoryKib: number;
  readonly dataFreeKib: number;
  readonly optFreeKib: number;
  /** The type of the file system that holds the data folder. */
  readonly fileSystem: string;
  /** The mean of some synchronous writes of 4 KiB. */
  readonly syncMs: number;
  /** By how much at least its clock is ahead of this computer's; below 0: behind. */
  readonly aheadMs: number;
  /** The paths that an earlier installation has left. */
  readonly leftovers: string;
  readonly claim: Installation | null;
  readonly hasBundle: boolean;
  /** Whether the unit aetherd holds the port, or is about to. */
  readonly isActive: boolean;
  readonly addresses: HostAddresses;
}

const syncs = 16;

const script = fillScript(embed(import.meta.url, "./scripts/facts.sh"), {
  syncs,
  claim_file: claimFile,
  find_packages: findPackagesScript({ ...noPackages, network: "wireguard" }),
  try_wireguard: kernelHasWireguard,
});

/** Rejects with a CloudFailure when there is no root shell. */
export async function gatherFacts(logins: Logins, host: Host): Promise<HostFacts> {
  const printed = await logins.run(host, "gather facts", script);
  const raw = (name: string): string => new RegExp(`^${name}=(.*)$`, "m").exec(printed)?.[1] ?? "";
  const text = (name: string): string => plainLines(raw(name)).join("");
  const number = (name: string): number => Number.parseFloat(text(name));
  return {
    system: text("system"),
    libc: text("libc"),
    missing: text("missing"),
    hasNftables: text("nftables") === "yes",
    missingPackages: text("packages"),
    wireguard: (["kernel", "wireguard-go"] as const).find((engine) => engine === text("wireguard")) ?? "none",
    hasTun: text("tun") === "yes",
    hasPackageManager: text("manager") === "yes",
    containerEngine: text("engine"),
    hasRsync: text("rsync") === "yes",
    processor: text("processor"),
    wordBits: number("bits"),
    lacksMemoryController: text("memory-controller") === "no",
    ...(text("selinux") !== "" && { selinuxNeed: text("selinux") }),
    systemd: number("systemd"),
    memoryKib: number("memory"),
    dataFreeKib: number("data"),
    optFreeKib: number("opt"),
    fileSystem: text("fs"),
    syncMs: (number("sync") * 1000) / syncs,
    aheadMs: await clockAheadMs(logins, host),
    leftovers: text("leftovers"),
    claim: parseClaim(raw("claim")),
    hasBundle: text("bundle") === "yes",
    isActive: text("unit").startsWith("activ"),
    addresses: parseAddresses(printed),
  };
}

/** A correct clock shows a time between our question and its answer, however slow the link is. Only what lies outside counts as skew. */
async function clockAheadMs(logins: Logins, host: Host): Promise<number> {
  const asked = Date.now();
  const shown = Number.parseFloat(await logins.run(host, "read the clock", "date +%s.%N")) * 1000;
  return shown - Math.min(Math.max(shown, asked), Date.now());
}
