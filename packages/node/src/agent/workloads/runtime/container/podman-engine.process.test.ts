/** A script stands in for podman. The real engine runs in the guest and on the rented servers. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { textIn } from "@aether/system/internal/read-or-empty";
import { expect, it, onTestFinished, vi } from "vitest";
import { Launcher } from "../launcher.ts";
import type { Task } from "../runtime.ts";
import { dataDirOf, disposeTask, noInputs, taskOf } from "../testing/task.ts";
import { amendNetavark } from "./amend-netavark.ts";
import { pidFile } from "./podman.ts";
import { ContainerRuntime } from "./runtime.ts";

vi.mock("./amend-netavark.ts");

const hex = "a".repeat(64);

/** A task whose image is loaded. `takeCalls` gives the first word of each call of podman since it was last asked. */
function prepareStage(changes: Partial<Task> = {}) {
  const image = { digest: `sha256:${hex}`, name: "image.tar" };
  const task = taskOf({ kind: "container", image, container: { requireVolumes: true } }, { isOffline: true, ...changes });
  const dataDir = dataDirOf(task);
  const calls = join(dataDir, "calls");
  const script = `#!/bin/sh
echo $1 >>${calls}
case $1 in
  image) echo '{"processor": "", "config": {}}' ;;
  run|start) echo $$ >${pidFile(task)}; exec sleep 50 ;;
esac`;
  writeFileSync(join(dataDir, "podman"), script, { mode: 0o700 });
  mkdirSync(join(dataDir, "images"));
  writeFileSync(join(dataDir, "images", hex), `${hex} found\n`);
  vi.stubEnv("PATH", `${dataDir}:${process.env["PATH"]}`);
  vi.stubEnv("AETHER_CONTAINER_ENGINE", "podman");
  onTestFinished(() => disposeTask(task).finally(() => vi.unstubAllEnvs()));
  const takeCalls = (): readonly string[] => {
    const words = textIn(calls).match(/\S+/g) ?? [];
    rmSync(calls, { force: true });
    return words;
  };
  return { task, runtime: new ContainerRuntime(dataDir, new Launcher(dataDir)), takeCalls };
}

it("a first start is one call of podman, and only a later one looks for the files of an earlier container", async () => {
  const { task, runtime, takeCalls } = prepareStage();
  const { signal } = new AbortController();
  await runtime.loadImage(task, signal);
  expect(takeCalls()).toEqual(["image"]);

  await runtime.prepare(task, signal);
  await runtime.start(task, noInputs);
  expect(takeCalls()).toEqual(["run"]);

  await runtime.stop(task, 0);
  takeCalls();
  await runtime.start(task, noInputs);
  expect(takeCalls()).toEqual(["ps", "create", "ps", "start"]);
});

it("a first start looks for the files of the placement before it", async () => {
  const { task, runtime, takeCalls } = prepareStage({ takesFilesOf: ["web.0.00000000"] });
  await runtime.start(task, noInputs);
  expect(takeCalls()).toEqual(["image", "ps", "create", "ps", "ps", "start"]);
});

it("podman's lasting process has no arguments that may hold a secret", async () => {
  const { task, runtime, takeCalls } = prepareStage();
  await runtime.start(task, { ...noInputs, secrets: { fill: (text) => text, hide: (text) => text } });
  expect(takeCalls()).toEqual(["image", "create", "start"]);
});

it.skipIf(process.getuid?.() !== 0)("netavark's work is amended as soon as a container has started", async () => {
  const { task, runtime } = prepareStage();
  const pidsWhenAmended: string[] = [];
  vi.mocked(amendNetavark).mockImplementation(async () => {
    pidsWhenAmended.push(textIn(pidFile(task)));
    return null;
  });
  await runtime.start(task, noInputs);
  expect(pidsWhenAmended).toEqual([expect.stringMatching(/^\d+\n$/)]);
});
