/** The time between a container's end and its engine's, with a script in podman's place. The real engines run in the guest. */
import { textIn } from "@aether/system/internal/read-or-empty";
import { expect, it, onTestFinished, vi } from "vitest";
import { Launcher } from "../launcher.ts";
import type { Task } from "../runtime.ts";
import { dataDirOf, disposeTask, taskOf } from "../testing/task.ts";
import { pidFile } from "./podman.ts";
import { ContainerRuntime } from "./runtime.ts";
import { noteStopSignal } from "./stop-signal.ts";

/** `engine` gets the pid file as $0. The runtime has not started it, as after a restart of the agent. */
async function observeUnder(engine: string, type: Task["type"]) {
  vi.stubEnv("AETHER_CONTAINER_ENGINE", "podman");
  const task = taskOf({ kind: "container" }, { type });
  onTestFinished(() => disposeTask(task).finally(() => vi.unstubAllEnvs()));
  const launcher = new Launcher(dataDirOf(task));
  const runtime = new ContainerRuntime(dataDirOf(task), launcher);
  launcher.runFolder(task);
  const command = ["/bin/sh", "-c", engine, pidFile(task)];
  await launcher.start(task, { command, environment: { PATH: "/usr/bin:/bin" }, cwd: task.folder, limits: null });
  await expect.poll(() => textIn(pidFile(task))).not.toBe("");
  return runtime.observe(task);
}

const cleansUpFor = (seconds: number): string => `true & wait; echo $! >"$0"; sleep ${seconds}`;

it("a job whose engine still cleans up has ended, with the engine's exit code", async () => {
  expect(await observeUnder(cleansUpFor(1), "job")).toMatchObject({ state: "exited", exit: { code: 0 } });
});

it("does not wait for a job that runs, for one that starts, nor for a service's engine", async () => {
  expect(await observeUnder('echo 0 >"$0"; sleep 3', "job")).toMatchObject({ state: "running" });
  expect(await observeUnder('sleep 50 & echo $! >"$0"; wait', "job")).toMatchObject({ state: "running" });
  expect(await observeUnder(cleansUpFor(50), "service")).toMatchObject({ state: "running" });
});

it("a later agent stops a container by its image's signal", async () => {
  vi.stubEnv("AETHER_CONTAINER_ENGINE", "podman");
  const task = taskOf({ kind: "container" });
  onTestFinished(() => disposeTask(task).finally(() => vi.unstubAllEnvs()));
  const launcher = new Launcher(dataDirOf(task));
  noteStopSignal(task, "SIGWINCH");
  const command = ["/bin/sh", "-c", 'trap "exit 28" WINCH; echo $$ >"$0"; while :; do sleep 0.1; done', pidFile(task)];
  await launcher.start(task, { command, environment: { PATH: "/usr/bin:/bin" }, cwd: task.folder, limits: null });
  await expect.poll(() => textIn(pidFile(task))).not.toBe("");
  const runtime = new ContainerRuntime(dataDirOf(task), launcher);
  await runtime.stop(task, 20_000);
  expect(await runtime.observe(task)).toMatchObject({ state: "exited", exit: { code: 28 } });
});
