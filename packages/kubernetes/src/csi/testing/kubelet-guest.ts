/** The root disk of a Node: the example guest with containerd, the kubelet, the shipped image, and an image of busybox. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { copyPrograms, makeImage, writeOciArchive } from "../../../../../packaging/image.ts";
import manifest from "../../../../cli/package.json" with { type: "json" };
import { programs, type KubeCluster } from "../../testing/kube-cluster.ts";

export const cache = join(dirname(programs.kubelet), "../..");
export const engine = ["bin/containerd", "bin/containerd-shim-runc-v2", "bin/ctr", "sbin/runc"].map((path) =>
  join(cache, "aether-docker/usr", path),
);
export const hasContainerd = engine.every((path) => existsSync(path));

/** The module comes from the package of the example's own kernel. */
const unpack = `busybox cpio -id <"$1"
release=$(tr '\\0' '\\n' <modules/isofs.ko | sed -n 's/^vermagic=\\([^ ]*\\).*/\\1/p')
kept=$2/aether-guest/overlay-$release.ko
if [ ! -e "$kept" ]; then
  apt-get -qq -o APT::Sandbox::User="$(id -un)" download "linux-image-$release"
  dpkg-deb --fsys-tarfile ./*.deb | tar -xO --wildcards '*/overlay.ko*' >module
  mkdir -p "$2/aether-guest"
  xz -dcf module >"$kept.new" && mv "$kept.new" "$kept" && rm ./*.deb module
fi
cp "$kept" overlay.ko`;

/** Fills `root` with the example guest, containerd and the kubelet, and `images` with archives of that gzip level. */
export function fillNode(root: string, images: string, level: number): void {
  for (const folder of [root, images]) mkdirSync(folder, { recursive: true });
  execFileSync("sh", ["-ec", unpack, "sh", imageFiles["initrd"] ?? "", cache], { cwd: root, stdio: "pipe" });
  const config = { Cmd: ["/bin/sleep", "86400"], Env: ["PATH=/bin"] };
  writeOciArchive(join(images, "busybox.tar"), { name: "localhost/busybox:test", config, level }, (files) =>
    execFileSync("sh", ["-ec", 'mkdir "$1/bin"; cp -a bin/busybox "$1/bin"; cp -a $(find bin -type l) "$1/bin"', "sh", files], {
      cwd: root,
    }),
  );
  makeImage(join(import.meta.dirname, "../../../../.."), manifest.version, join(images, "aether.tar"), level);
  copyPrograms(root, [...engine, programs.kubelet, "/bin/mount", "/bin/umount"]);
}

/** Returns the path of the disk. */
export function buildNodeDisk(folder: string, kube: KubeCluster): string {
  const root = join(folder, "node-root");
  const disk = join(folder, "node.raw");
  fillNode(root, join(root, "images"), 0);
  cpSync(join(import.meta.dirname, "start-kubelet.sh"), join(root, "start-kubelet.sh"));
  const cluster = { server: `https://10.0.2.2:${kube.port}`, "tls-server-name": "kubernetes" };
  const kubeconfig = {
    "current-context": "test",
    clusters: [{ name: "test", cluster: { ...cluster, "certificate-authority-data": readFileSync(kube.caFile, "base64") } }],
    users: [{ name: "test", user: { token: kube.token } }],
    contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
  };
  writeFileSync(join(root, "etc/kubeconfig"), JSON.stringify({ apiVersion: "v1", kind: "Config", ...kubeconfig }));
  execFileSync("/sbin/mke2fs", ["-q", "-t", "ext4", "-d", root, disk, "420M"]);
  rmSync(root, { recursive: true });
  return disk;
}
