/** What the stories in the guest share. Tasks have fixed folders, so a later story finds them as a restarted agent would. */
import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Exit } from "@aether/core/internal/workloads/placement/report";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { textIn } from "@aether/system/internal/read-or-empty";
import { DockerEngine } from "../../container/docker/engine.ts";
import { dockerImages } from "../../container/docker/images.ts";
import { Images } from "../../container/images.ts";
import { PodmanEngine } from "../../container/podman-engine.ts";
import { podmanImages } from "../../container/podman-images.ts";
import { ContainerRuntime } from "../../container/runtime.ts";
import { Launcher } from "../../launcher.ts";
import type { Runtime, Task } from "../../runtime.ts";
import { assignmentOf, noInputs } from "../task.ts";

export const MiB = 2 ** 20;
export const archiveDigest = `sha256:${"a".repeat(64)}`;
export const dataDir = "/var/tmp/Agent data";
export const launcher = new Launcher(dataDir);
export const containers = new ContainerRuntime(dataDir, launcher);

/** The test names it. */
export const engine = process.env["AETHER_CONTAINER_ENGINE"] === "docker" ? "docker" : "podman";
export const images = () => new Images(dataDir, engine === "docker" ? dockerImages : podmanImages);
export const pidOf = (task: Task) => new (engine === "docker" ? DockerEngine : PodmanEngine)(dataDir, launcher).pidOf(task);

export const sh = (script: string): string => execSync(`set -e; ${script}`, { encoding: "utf8", stdio: "pipe" }).trim();
export const logOf = (task: Task): string => textIn(`${task.folder}/output.log`);

/** By default a container of the example's image. */
export function taskNamed(name: string, template: Partial<Template> = {}, changes: Partial<Task> = {}): Task {
  const id = `${name}.0.00000000`;
  const digest = archiveDigest;
  const folder = `${dataDir}/tasks/${id}`;
  mkdirSync(folder, { recursive: true });
  const resources = { cpuMillis: 900, memoryBytes: 32 * MiB, diskBytes: 0 };
  const assignment = assignmentOf({
    kind: "container",
    command: [],
    image: { digest, name: "image.tar" },
    resources,
    ...template,
  });
  const artifacts = { [digest]: "/payload/image.tar" };
  return { ...assignment, id, folder, host: "127.0.0.1", ports: {}, artifacts, volumes: {}, ...changes };
}

export async function launch(task: Task, inputs = noInputs, runtime: Runtime = containers): Promise<void> {
  await runtime.prepare(task, new AbortController().signal);
  await runtime.start(task, inputs);
}

export async function exitOf(task: Task, runtime: Runtime = containers): Promise<Exit> {
  const seen = await runtime.observe(task);
  assert.ok(seen.state !== "absent");
  return seen.state === "running" ? seen.exited : seen.exit;
}

export async function untilMatch(read: () => string, pattern: RegExp): Promise<void> {
  for (let tries = 0; tries < 600 && !pattern.test(read()); tries += 1) await sleep(200);
  assert.match(read(), pattern);
}
