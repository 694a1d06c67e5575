/** Machines of the lab that are set up like rented servers: with a container engine, and with ufw, which starts switched off. */
import { standardPrograms, packageOf } from "@aether/core/internal/config/node-programs";
import { debianRoot } from "./debian-root.ts";

/** "none": the machine has all else, such as the programs of the private network. */
export type ContainerEngine = "podman" | "docker" | "none";

const packages = [
  ["ufw", "nftables", "iproute2", "procps", "rsync"],
  ["podman", "crun", "netavark", "aardvark-dns"],
  ["docker.io", "runc"],
  ["wireguard-tools", "wireguard-go", "conntrack", "tcpdump"],
].flat();

/** One root has both engines. {@link engineScript} hides one of them from each machine. */
export const containerRoot = (): Promise<string> => debianRoot(packages);

/** Releases after Debian 12 have Docker's command in a package of its own, and fewer essential packages. */
const laterPackages = ["docker-cli", "iptables", "passwd", "mount"];
/** The lab's source of packages has only those of this computer's release. */
const installedByAether = ["libatomic1", "ca-certificates", ...standardPrograms.map((program) => packageOf(program))];

export const laterContainerRoot = (release: string): Promise<string> =>
  debianRoot([...packages, ...laterPackages, ...installedByAether], release);

/** Debian's testing release, which follows podman, restic and HAProxy within weeks. */
export const newestRoot = (): Promise<string> => laterContainerRoot("forky");

const hiddenPrograms: Readonly<Record<ContainerEngine, readonly string[]>> = {
  podman: ["docker"],
  docker: ["podman"],
  none: ["podman", "docker"],
};

const startedUnits: Readonly<Record<ContainerEngine, readonly string[]>> = {
  podman: ["ufw.service"],
  docker: ["ufw.service", "docker.service"],
  none: [],
};

/** Prepares the disk of a machine that has not booted yet. `folder` is the machine's. */
export function engineScript(folder: string, engine: ContainerEngine): string {
  const wants = `${folder}/disk/etc/systemd/system/multi-user.target.wants`;
  return [
    `mkdir -p ${wants} ${folder}/disk/usr/bin ${folder}/disk/etc/docker ${folder}/disk/etc/containers`,
    `mkdir -p ${folder}/engine/containers ${folder}/engine/docker`,
    // To overlayfs, the device 0:0 says that a file of the lower layer is deleted.
    ...hiddenPrograms[engine].map((program) => `mknod ${folder}/disk/usr/bin/${program} c 0 0`),
    ...startedUnits[engine].map((unit) => `ln -s /lib/systemd/system/${unit} ${wants}/`),
  ].join("\n");
}
