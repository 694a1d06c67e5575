/** Why a feature does not work on this host, and the remedy. It decides by the state of the host, never by the words of the failure. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Finding, FixStep } from "@aether/core/internal/maintenance/host-check/protocol";
import { firmwareFiles } from "@aether/core/internal/workloads/spec/firmware";
import { enginePrograms, packageOf, type Program } from "@aether/core/internal/config/node-programs";
import { textIn } from "@aether/system/internal/read-or-empty";
import { toolEnvironment } from "../tool.ts";
import { findQemu } from "../vm/qemu-program.ts";
import type { Feature } from "./trials.ts";

export interface HostFacts {
  readonly isRoot: boolean;
  /** The text of a file, or "". */
  readonly read: (path: string) => string;
  /** Takes a program's name or path. */
  readonly has: (program: string) => boolean;
}

export type Cause = Pick<Finding, "found" | "fix"> & { readonly remedy: string };

export const ownHost: HostFacts = {
  isRoot: process.getuid?.() === 0,
  read: textIn,
  has: (program) =>
    program.startsWith("/")
      ? existsSync(program)
      : (toolEnvironment()["PATH"] ?? "").split(":").some((folder) => existsSync(join(folder, program))),
};

/** Ubuntu's profile lets swtpm use only libvirt's folders, and talk only to libvirt's QEMU. A volume may lie in any folder. */
export const swtpmProfile = {
  path: "/etc/apparmor.d/usr.bin.swtpm",
  localPath: "/etc/apparmor.d/local/usr.bin.swtpm",
  lines: `# For the machines of Aether.
/{run,dev/shm}/aether-*/** rwk,
/**/${firmwareFiles.tpm} rwk,
unix (send, receive) type=stream,
`,
} as const;

/** The cause of a feature that has failed with `why`. Undefined if the host shows none. */
export function findCause(feature: Feature, engine: string | undefined, host = ownHost): Cause | undefined {
  return findMissingPackages(listPrograms(feature, engine, host), host) ?? findAppArmor(feature, host) ?? findSelinux(host);
}

export function findMissingPackages(programs: readonly Program[], host = ownHost): Cause | undefined {
  const missing = programs.filter((program) => !host.has(program === "qemu" ? findQemu().qemu : program));
  return missing.length === 0 ? undefined : lackOfPrograms(missing, host);
}

export function lackOfPrograms(programs: readonly Program[], host = ownHost): Cause {
  const names = programs.map((program) => packageOf(program, findPackageManager(host)));
  return lackOfPackages([...new Set(names)], host);
}

/** `names` are those of the host's distribution. */
export function lackOfPackages(names: readonly string[], host = ownHost): Cause {
  const manager = findPackageManager(host);
  const found = names.length === 1 ? `the package ${names[0]} is missing` : `the packages ${names.join(", ")} are missing`;
  if (manager === undefined) return { found, remedy: `install ${names.join(", ")}` };
  const fix = names.map((target): FixStep => ({ action: "install", target }));
  return { found, remedy: `sudo ${manager} install ${names.join(" ")}`, fix };
}

export const findPackageManager = (host = ownHost) => (["dnf", "apt-get"] as const).find((program) => host.has(program));

/** The reason for a bid, which has room for 200 characters. So the words of the failure come last. */
export const explainLack = (why: string, cause: Cause | undefined): string =>
  cause === undefined ? why : `${cause.found} (remedy: ${cause.remedy}): ${why}`;

function listPrograms(feature: Feature, engine: string | undefined, host: HostFacts): readonly Program[] {
  if (feature === "tpm") return ["swtpm"];
  if (feature === "network") return ["ip", "nsenter"];
  if (feature === "machines") return ["qemu", "qemu-img"];
  if (feature !== "containers") return ["setsid", "unshare", "setpriv"];
  // On a kernel with AppArmor an engine loads a profile for its containers.
  const parser: readonly Program[] = host.isRoot && hasAppArmor(host) ? ["apparmor_parser"] : [];
  if (engine === "docker") return parser;
  const programs: Program[] = host.has("podman") ? [] : ["podman", ...enginePrograms];
  if (!host.has("runc")) programs.push("crun");
  if (host.isRoot) return [...programs, "iptables", "nft", ...parser];
  return host.has("pasta") ? [...programs, "newuidmap"] : [...programs, "newuidmap", "slirp4netns"];
}

const hasAppArmor = ({ read }: HostFacts): boolean => read("/sys/module/apparmor/parameters/enabled").startsWith("Y");

function findAppArmor(feature: Feature, host: HostFacts): Cause | undefined {
  if (!hasAppArmor(host)) return undefined;
  const { localPath, path, lines } = swtpmProfile;
  if (feature === "tpm" && host.read(path) !== "")
    return host.read(localPath).includes(lines)
      ? { found: "AppArmor may confine swtpm", remedy: `sudo apparmor_parser -r ${path}; sudo journalctl -k -g DENIED` }
      : {
          found: "AppArmor confines swtpm",
          remedy: host.isRoot ? "aether node check --fix" : `add the manual's lines to ${localPath}`,
          fix: [{ action: "write", target: localPath }],
        };
  const needsNamespace = !host.isRoot && (feature === "read-only-volumes" || feature === "containers");
  if (!needsNamespace || !host.read("/proc/sys/kernel/apparmor_restrict_unprivileged_userns").startsWith("1")) return undefined;
  const remedy = "run the agent as root, or sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0";
  return { found: "AppArmor forbids user namespaces", remedy };
}

const findSelinux = ({ read }: HostFacts): Cause | undefined =>
  read("/sys/fs/selinux/enforce").startsWith("1")
    ? { found: "SELinux enforces, and may deny it", remedy: "see what it denies: sudo ausearch -m avc -ts recent" }
    : undefined;
