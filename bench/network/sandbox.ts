/**
 * Runs a program of this folder as on a computer of its own: with its own network, processes, cgroups, /run and /var/lib, and with the
 * container engines that `npm run test:tools` has unpacked. All that it starts ends with it.
 */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { killAll, removeCgroup } from "@aether/node/internal/agent/workloads/runtime/cgroups";
import { toolEnvironment } from "@aether/node/internal/agent/workloads/runtime/tool";
import { agentNodeOptions } from "@aether/node/internal/base/process/node-options";
import { waitUntil } from "@aether/system/internal/wait";
import { toolsFolder } from "../../scripts/tools/environment.ts";

const timeoutMs = 170_000;
const unpacked = ["aether-podman", "aether-docker", "aether-netavark"].map((name) => join(toolsFolder, name));
const layersOf = (path: string): readonly string[] => [path, ...unpacked.map((root) => join(root, path))].filter(existsSync);

export const hasEngine = (program: string): boolean =>
  [...layersOf("/usr/bin"), ...layersOf("/usr/sbin")].some((folder) => existsSync(join(folder, program)));

/** The shell stays as the first process, which reaps orphans. */
const script = `overlay() { mkdir -p "upper$1" "work$1"; mount -t overlay -o "lowerdir=$2,upperdir=upper$1,workdir=work$1" overlay "$1"; }
overlay /usr "$1"; overlay /etc "$2"; shift 2
for name in iptables ip6tables; do [ -e /usr/sbin/$name ] || ln -s xtables-nft-multi /usr/sbin/$name; done
mkdir lib; mount --bind lib /var/lib
for folder in /run /dev/shm; do mount -t tmpfs tmpfs $folder; done
mount -t sysfs sysfs /sys; mount -t cgroup2 cgroup2 /sys/fs/cgroup
ip link set lo up
"$@"; exit`;

/** Resolves with the JSON that the program prints. */
export async function runInSandbox<Result>(program: string, ...words: readonly string[]): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), "aether-network-"));
  const unified = existsSync("/sys/fs/cgroup/unified") ? "/sys/fs/cgroup/unified" : "/sys/fs/cgroup";
  const cgroup = join(unified, basename(folder), "sandbox");
  mkdirSync(cgroup, { recursive: true });
  const command = [
    ["--pdeathsig", "KILL", "sh", "-ec", 'echo 0 >"$0/cgroup.procs"; exec "$@"', cgroup],
    ["unshare", "--net", "--cgroup", "--pid", "--mount-proc", "--kill-child"],
    ["sh", "-ec", script, "sh", layersOf("/usr").join(":"), layersOf("/etc").join(":")],
    [process.execPath, ...agentNodeOptions, join(import.meta.dirname, program), ...words],
  ].flat();
  try {
    const options = { cwd: folder, env: toolEnvironment(), timeout: timeoutMs, killSignal: "SIGKILL" } as const;
    return JSON.parse((await promisify(execFile)("setpriv", command, options)).stdout) as Result;
  } finally {
    killAll(cgroup);
    await waitUntil(() => {
      removeCgroup(cgroup);
      return !existsSync(cgroup);
    }, 20_000);
    rmSync(folder, { recursive: true, force: true });
  }
}
