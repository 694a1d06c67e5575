/**
 * The programs that a node takes from its distribution, and their packages. This is the only such list: the clouds' user data, the
 * installation on own hosts, the machine image and `aether node check` all read it. Agents load this file, so it imports nothing.
 */

export type PackageManager = "apt-get" | "dnf";

export interface Package {
  readonly apt: string;
  /** The name in Fedora and RHEL, where it differs. */
  readonly dnf?: string;
}

const packageOfProgram = {
  nft: { apt: "nftables" },
  ip: { apt: "iproute2", dnf: "iproute" },
  wg: { apt: "wireguard-tools" },
  conntrack: { apt: "conntrack", dnf: "conntrack-tools" },
  "wireguard-go": { apt: "wireguard-go" },

  podman: { apt: "podman" },
  crun: { apt: "crun" },
  netavark: { apt: "netavark" },
  iptables: { apt: "iptables", dnf: "iptables-nft" },
  "update-ca-certificates": { apt: "ca-certificates" },
  apparmor_parser: { apt: "apparmor" },
  newuidmap: { apt: "uidmap", dnf: "shadow-utils" },
  slirp4netns: { apt: "slirp4netns" },

  haproxy: { apt: "haproxy" },
  restic: { apt: "restic" },
  rsync: { apt: "rsync" },
  "mkfs.xfs": { apt: "xfsprogs" },

  qemu: { apt: "qemu-system-x86", dnf: "qemu-kvm" },
  "qemu-img": { apt: "qemu-utils", dnf: "qemu-img" },
  ovmf: { apt: "ovmf", dnf: "edk2-ovmf" },
  swtpm: { apt: "swtpm" },

  java: { apt: "default-jre-headless", dnf: "java-headless" },
  git: { apt: "git" },
  ssh: { apt: "openssh-client", dnf: "openssh-clients" },
  chronyd: { apt: "chrony" },
  nsenter: { apt: "util-linux" },
  setpriv: { apt: "util-linux" },
  setsid: { apt: "util-linux" },
  unshare: { apt: "util-linux" },
} as const satisfies Readonly<Record<string, Package>>;

export type Program = keyof typeof packageOfProgram;

/** By the cluster's `NetworkTools`. A kernel without WireGuard also needs wireguard-go. */
export const networkPrograms = {
  none: [],
  nftables: ["nft"],
  wireguard: ["nft", "ip", "wg", "conntrack"],
} as const satisfies Readonly<Record<string, readonly Program[]>>;

/**
 * For a host that has neither podman nor Docker. Debian's podman only recommends what it needs for networks and registries. podman comes
 * last, so that apt chooses no alternatives when the packages are installed one by one.
 */
export const enginePrograms: readonly Program[] = ["crun", "netavark", "iptables", "update-ca-certificates", "podman"];

/** With a container engine, these are `[cloud] standard_packages`. */
export const standardPrograms: readonly Program[] = ["haproxy", "restic", "rsync", "mkfs.xfs"];

export const isProgram = (name: string): name is Program => Object.hasOwn(packageOfProgram, name);

export function packageOf(program: Program, manager: PackageManager = "apt-get"): string {
  const names: Package = packageOfProgram[program];
  return manager === "dnf" ? (names.dnf ?? names.apt) : names.apt;
}

/** All that a bare Debian gets with the file of `aether cluster init`, if its kernel has WireGuard. */
export const completeDebianPackages: readonly string[] = [
  ...networkPrograms.wireguard,
  ...enginePrograms,
  ...standardPrograms,
].map((program) => packageOf(program));
