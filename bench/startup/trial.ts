/** `node trial.ts KIND ROUNDS MS FOLDER`: the start times of one kind, with the images in FOLDER. Prints one line of JSON. */
import { execSync } from "node:child_process";
import { join } from "node:path";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { pidFile } from "@aether/node/internal/agent/workloads/runtime/container/podman";
import { textIn } from "@aether/system/internal/read-or-empty";
import { startTimes, type Trial } from "./start-times.ts";

const [kind = "", rounds, withinMs, images = ""] = process.argv.slice(2);
const resources = { cpuMillis: 1_000, memoryBytes: 192 * MiB, diskBytes: 0 };
const file = (name: string) => ({ digest: name, name });

const trials: Readonly<Record<string, Omit<Trial, "rounds" | "withinMs">>> = {
  process: { pollMs: 50, template: { resources } },
  vm: {
    pollMs: 200,
    template: {
      kind: "vm",
      resources,
      image: file("disk.raw"),
      vm: { engine: "qemu", machine: "q35", kernel: file("vmlinuz"), initrd: file("initrd"), balloon: false },
    },
    fetch: (name) => join(images, name),
  },
  // Only for the test guest: it removes all containers.
  container: {
    pollMs: 500,
    template: { kind: "container", resources, image: { digest: `sha256:${"a".repeat(64)}`, name: "image.tar" } },
    fetch: () => join(images, "image.tar"),
    kill: (_, folder) => void process.kill(Number.parseInt(textIn(pidFile({ folder }))), "SIGKILL"),
    beforeHand: (id) => {
      execSync(`podman rm --all && mkdir /sys/fs/cgroup/${id}`);
      return ["sh", "-c", `echo 0 >/sys/fs/cgroup/${id}/cgroup.procs; exec "$@"`, "sh"];
    },
  },
};

process.env["AETHER_VM_NETWORK"] = "isolated";
// The supervisor's timers do not keep a process alive.
const alive = setInterval(() => undefined, 60_000);
console.log(JSON.stringify(await startTimes({ ...trials[kind]!, rounds: Number(rounds), withinMs: Number(withinMs) })));
clearInterval(alive);
