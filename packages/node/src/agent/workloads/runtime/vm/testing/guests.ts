/** Machines from the example image, cut off from every network. */
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { afterAll, beforeAll, expect, vi } from "vitest";
import type { Runtime, Task } from "../../runtime.ts";
import { disposeTask, noInputs, taskOf } from "../../testing/task.ts";

const recipe = join(import.meta.dirname, "../../../../../../../../fixtures/workloads/vm-image");
export const has = (program: string): boolean => spawnSync("sh", ["-c", 'command -v "$0"', program]).status === 0;
const isDebian = (): boolean => spawnSync("apt-cache", ["show", "linux-image-cloud-amd64"]).status === 0;
export const canRunGuests = has("qemu-system-x86_64") && has("qemu-img") && isDebian();
export const buildImage = (): void => void execFileSync("sh", [join(recipe, "build.sh")]);
export const bootTimeout = { timeout: 100_000, interval: 200 };

/** In these tests a file's digest is its name. */
export const file = (name: string) => ({ digest: name, name });
export const imageFiles = Object.fromEntries(
  ["vmlinuz", "vmlinux", "initrd", "disk.raw"].map((name) => [name, join(recipe, "built", name)]),
);
export const linux = { engine: "qemu", machine: "q35", kernel: file("vmlinuz"), initrd: file("initrd"), balloon: false } as const;

/** User data that answers Firecracker's vsock handshake on TCP port 1, and connects to the guest's own vsock ports. */
export const vsockBridge = `#!/bin/sh
ifconfig eth0 10.0.2.15
echo 'read word port; [ $word = CONNECT ] && echo OK 1024 && exec socat - VSOCK-CONNECT:1:$port' >/run/bridge
socat TCP-LISTEN:1,fork,backlog=32 'EXEC:sh /run/bridge,nofork' &`;

/** Makes tasks that end with the suite. */
export function useGuests(): typeof taskOf {
  const tasks: Task[] = [];
  beforeAll(() => {
    vi.stubEnv("AETHER_VM_NETWORK", "isolated");
    buildImage();
  }, 300_000);
  afterAll(() => Promise.all(tasks.map(disposeTask)));
  const resources: Template["resources"] = { cpuMillis: 1000, memoryBytes: 192 * MiB, diskBytes: 0 };
  return (template, changes) => {
    const task = taskOf({ kind: "vm", command: [], resources, vm: linux, ...template }, { artifacts: imageFiles, ...changes });
    tasks.push(task);
    return task;
  };
}

export const logOf = (task: Task): string => readFileSync(join(task.folder, "output.log"), "utf8");

export async function boot(runtime: Runtime, task: Task, inputs = noInputs): Promise<void> {
  await runtime.prepare(task, new AbortController().signal);
  await runtime.start(task, inputs);
}

export async function exitOf(runtime: Runtime, task: Task) {
  await expect
    .poll(async () => ((await runtime.observe(task)).state === "exited" ? "exited" : logOf(task)), bootTimeout)
    .toBe("exited");
  const seen = await runtime.observe(task);
  return seen.state === "exited" ? seen.exit : null;
}

export async function run(runtime: Runtime, task: Task, script: string, input: Buffer | string = "") {
  const { stdin, stdout, stderr, exited } = await runtime.exec(task, noInputs, { command: ["sh", "-c", script] });
  stdin.end(input);
  const [bytes, errors, code] = await Promise.all([buffer(stdout), text(stderr), exited]);
  return { bytes, output: bytes.toString(), errors, code };
}
