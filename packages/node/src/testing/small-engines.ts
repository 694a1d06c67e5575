/** Real podman and Docker on this computer, each with a store in a folder of the test and with namespaces of its own. Both need root. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const cache = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
const podmanRoot = join(cache, "aether-podman");
const dockerRoot = join(cache, "aether-docker");
const libraries = `${podmanRoot}/usr/lib/x86_64-linux-gnu:${podmanRoot}/lib/x86_64-linux-gnu`;
const hideHost = "mount -t tmpfs none /run; mount -t tmpfs none /var/lib";

export const hasSmallEngines = (): boolean =>
  process.getuid?.() === 0 &&
  [join(podmanRoot, "usr/bin/podman"), join(dockerRoot, "usr/sbin/dockerd")].every(existsSync) &&
  spawnSync("unshare", ["--mount", "--net", "--pid", "--fork", "true"]).status === 0;

/** With `env`, the commands `podman` and `docker` reach these engines. */
export async function startSmallEngines(folder: string) {
  const bin = join(folder, "bin");
  const files = {
    "storage.conf": `[storage]\ndriver="vfs"\nrunroot="${folder}/podman-run"\ngraphroot="${folder}/podman"\n`,
    "containers.conf": `[engine]\ncgroup_manager="cgroupfs"\nevents_logger="none"\nlock_type="file"
runtime="${bin}/crun"\nconmon_env_vars=["LD_LIBRARY_PATH=${libraries}"]
tmp_dir="${folder}/podman-tmp"
[network]\nnetwork_config_dir="${folder}/networks"\n[containers]\ndefault_ulimits=[]\n`,
    ".config/containers/policy.json": '{"default":[{"type":"insecureAcceptAnything"}]}',
    "daemon.json": JSON.stringify({ "deprecated-key-path": join(folder, "key"), "data-root": join(folder, "docker") }),
    // podman clears the environment of its runtime.
    "bin/crun": `#!/bin/sh\nLD_LIBRARY_PATH=${libraries} exec ${podmanRoot}/usr/bin/crun "$@"\n`,
    "bin/podman": `#!/bin/sh
export HOME=${folder} CONTAINERS_CONF=${folder}/containers.conf CONTAINERS_STORAGE_CONF=${folder}/storage.conf
export PATH=${podmanRoot}/usr/bin:$PATH LD_LIBRARY_PATH=${libraries}
exec unshare --mount --net sh -ec '${hideHost}; mount -t cgroup2 none /sys/fs/cgroup; exec podman "$@"' sh "$@"\n`,
  };
  for (const path of [bin, join(folder, ".config/containers")]) mkdirSync(path, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o755 });
  const env = {
    PATH: `${bin}:${dockerRoot}/usr/bin:${dockerRoot}/usr/sbin:${process.env["PATH"]}:/usr/sbin`,
    DOCKER_HOST: `unix://${folder}/docker.sock`,
  };
  const options = `--config-file=${folder}/daemon.json --storage-driver=vfs --iptables=false --bridge=none --ip-forward=false`;
  const namespaces = ["--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
  const script = `${hideHost}; exec dockerd ${options} --host=$DOCKER_HOST`;
  const daemon = spawn("unshare", [...namespaces, "sh", "-ec", script], { env, stdio: "ignore" });
  const ended = once(daemon, "close");
  while (spawnSync("docker", ["ps"], { env }).status !== 0 && daemon.exitCode === null) await sleep(200);
  return {
    env,
    run: (...[program, ...words]: readonly [string, ...string[]]): string =>
      execFileSync(program, words, { env, encoding: "utf8", stdio: "pipe" }).trim(),
    async close(): Promise<void> {
      daemon.kill("SIGKILL");
      await ended;
    },
  };
}

export type SmallEngines = Awaited<ReturnType<typeof startSmallEngines>>;
