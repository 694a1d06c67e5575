/**
 * A disk image for Cluster API: the example guest with cloud-init, containerd, kubeadm, the kubelet, and images of the control plane's programs.
 * Its settings spare an emulated processor all work that the test does not need.
 */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { copyPrograms, writeOciArchive } from "../../../../../packaging/image.ts";
import { cache, fillNode } from "../../csi/testing/kubelet-guest.ts";
import { builtProgram, programs } from "../../testing/kube-cluster.ts";

export const imageRepository = "localhost/kubernetes";
const cloudInit = join(cache, "aether-cloud-init/usr");
export const hasCloudInit = existsSync(cloudInit);

const versionOf = (program: string): string => /\d+\.\d+\.\d+/.exec(execFileSync(program, ["--version"]).toString())?.[0] ?? "";
export const readVersions = () => ({ kubernetes: `v${versionOf(programs.kubelet)}`, etcd: `${versionOf(programs.etcd)}-0` });

const controlPlane = {
  "kube-apiserver": programs.apiServer,
  "kube-controller-manager": programs.controllerManager,
  "kube-scheduler": programs.scheduler,
  etcd: programs.etcd,
};

/** They decide the shares of the one processor. With kubeadm's own, the clients that wait for the API server leave it a fifth. */
const cpuRequests = { "kube-apiserver": "450m", etcd: "200m", "kube-controller-manager": "50m", "kube-scheduler": "25m" };

function patchOf(name: string, cpu: string): object {
  const container = { name, resources: { requests: { cpu } }, livenessProbe: null, readinessProbe: null, startupProbe: null };
  return { spec: { securityContext: null, containers: [container] } };
}

/** An object is written as JSON. */
const files: Readonly<Record<string, string | object>> = {
  "etc/machine-id": "0123456789abcdef0123456789abcdef\n",
  "etc/os-release": "ID=debian\n",
  "etc/group": "root:x:0:\n",
  // Pods use the machine's network. This only makes the Node ready.
  "etc/cni/net.d/loopback.conf": { cniVersion: "0.3.1", name: "lo", type: "loopback" },
  "etc/containerd/config.toml": `version = 2
[timeouts]
"io.containerd.timeout.task.state" = "60s"
"io.containerd.timeout.shim.load" = "60s"
"io.containerd.timeout.shim.cleanup" = "60s"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/busybox:test"
`,
  "etc/kubelet.d/emulated.conf": {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    cgroupDriver: "cgroupfs",
    makeIPTablesUtilChains: false,
    evictionHard: { "memory.available": "0%", "nodefs.available": "0%", "imagefs.available": "0%" },
    imageGCHighThresholdPercent: 100,
    localStorageCapacityIsolation: false,
    runtimeRequestTimeout: "10m",
    nodeLeaseDurationSeconds: 240,
  },
  // One stage has all modules, so that Python starts once.
  "etc/cloud/cloud.cfg": {
    datasource_list: ["NoCloud"],
    // start-node.sh copies the seed, because busybox has no blkid.
    datasource: { NoCloud: { fs_label: null } },
    network: { config: "disabled" },
    cloud_init_modules: ["write_files", "runcmd", "scripts_user"],
    system_info: { distro: "debian" },
  },
  ...Object.fromEntries(
    Object.entries(cpuRequests).map(([name, cpu]) => [`etc/kubernetes/patches/${name}.json`, patchOf(name, cpu)]),
  ),
};

const pythonPackages =
  `certifi chardet charset_normalizer configobj idna jinja2 jsonpatch.py jsonpointer.py markupsafe requests six.py
  urllib3 validate yaml`.split(/\s+/);

/** Returns its path. The last one is kept, and built again when the driver or this recipe has changed. */
export function buildKubeadmDisk(): string {
  const folder = join(cache, "aether-guest/kubeadm");
  const recipe = ["node-disk.ts", "start-node.sh", "preload.sh", "../../csi/testing/kubelet-guest.ts"];
  const sources = [builtProgram, ...recipe.map((file) => join(import.meta.dirname, file))].map((file) => readFileSync(file));
  const digest = hash("sha256", Buffer.concat([...sources, Buffer.from(JSON.stringify(readVersions()))]));
  const disk = join(folder, `${digest.slice(0, 12)}.qcow2`);
  if (existsSync(disk)) return disk;
  rmSync(folder, { recursive: true, force: true });
  const work = join(folder, "work");
  fillRoot(join(work, "root"), join(work, "images"));
  execFileSync("/sbin/mke2fs", ["-q", "-t", "ext4", "-O", "^has_journal", "-d", "root", "raw", "1500M"], { cwd: work });
  execFileSync("sh", ["-ec", 'qemu-img convert -O qcow2 raw qcow2; mv qcow2 "$0"', disk], { cwd: work });
  rmSync(work, { recursive: true });
  return disk;
}

function fillRoot(root: string, images: string): void {
  const versions = readVersions();
  fillNode(root, images, 1);
  for (const [program, path] of Object.entries(controlPlane)) {
    const name = `${imageRepository}/${program}:${program === "etcd" ? versions.etcd : versions.kubernetes}`;
    const facts = { name, config: { Env: ["PATH=/usr/bin", "GOGC=400"] }, level: 1 };
    // Kubernetes' programs need the loader, although ldd calls them static. `true` brings it.
    writeOciArchive(join(images, `${program}.tar`), facts, (folder) => void copyPrograms(folder, [path, "/bin/true"]));
  }
  const preload = ["sh", join(import.meta.dirname, "preload.sh"), root, images];
  execFileSync("unshare", ["--mount", "--net", "--pid", "--fork", "--kill-child", ...preload], { stdio: "pipe" });
  copyPrograms(root, [programs.kubeadm]);
  addCloudInit(root);
  cpSync(join(import.meta.dirname, "start-node.sh"), join(root, "start-node.sh"));
  mkdirSync(join(root, "var/log"), { recursive: true });
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), typeof content === "string" ? content : JSON.stringify(content));
  }
}

/** With this computer's Python. Compiled modules count only while their sources keep their times. */
function addCloudInit(root: string): void {
  const packages = "/usr/lib/python3/dist-packages";
  const folders = [...globSync("/usr/lib/python3.*"), ...pythonPackages.map((name) => join(packages, name))].filter(existsSync);
  const withCode = folders.flatMap((folder) => globSync(`${folder}/{lib-dynload/,}*.so`));
  copyPrograms(root, ["/usr/bin/python3", ...withCode]);
  execFileSync("cp", ["-a", "--parents", ...folders, root], { cwd: "/" });
  execFileSync("cp", ["-a", cloudInit, root]);
  execFileSync("/usr/bin/python3", ["-m", "compileall", "-q", join(root, packages, "cloudinit")]);
}
