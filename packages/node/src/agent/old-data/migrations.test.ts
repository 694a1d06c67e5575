import { spawn } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { textIn } from "@aether/system/internal/read-or-empty";
import { agentFolder } from "../../cluster/configuration/agent-folder.ts";
import { addressFolder } from "../delivery/addresses/kernel.ts";
import type { AgentFolder } from "../folder.ts";
import { engineFile } from "../workloads/runtime/container/engine-choice.ts";
import { Images } from "../workloads/runtime/container/images.ts";
import { pidFile } from "../workloads/runtime/container/podman.ts";
import { makeRunFolder } from "../workloads/runtime/launcher.ts";
import type { Task } from "../workloads/runtime/runtime.ts";
import { newRecord } from "../workloads/tasks/record.ts";
import { relayMarks } from "./helper-marks.ts";
import { migrateFolder } from "./migrations.ts";

const hex = "a".repeat(64);
const imageId = "b".repeat(64);
const log = { info: vi.fn<() => void>(), warn: vi.fn<() => void>() };
let folder: AgentFolder;

beforeEach(() => {
  folder = agentFolder(mkdtempSync(join(tmpdir(), "aether-old-")));
  onTestFinished(() => rmSync(folder.path, { recursive: true }));
});

/** As 0.5.0 has left it. */
async function leaveContainer(id: string, tenant: string, stage: "new" | "launched" = "launched"): Promise<Task> {
  const template = { kind: "container", image: { reference: `registry.invalid/web@sha256:${hex}` } };
  const task = { id, tenant, folder: join(folder.path, "tasks", id), template } as Task;
  for (const path of [task.folder, join(folder.path, "images")]) mkdirSync(path, { recursive: true });
  const runFolder = makeRunFolder(task);
  onTestFinished(() => rmSync(runFolder, { recursive: true }));
  writeFileSync(pidFile(task), "1");
  writeFileSync(join(folder.path, "images", hex), `${imageId} loaded\n`);
  await folder.save(join("tasks", id, "task.json"), { ...newRecord(id, {}), task, stage });
  return task;
}

it("a container gets the note of its engine, and only a prepared one the record of its image", async () => {
  const task = await leaveContainer("web.0.a", "red");
  await leaveContainer("web.0.b", "blue", "new");
  await migrateFolder(folder, log, false);
  expect(textIn(engineFile(task.folder))).toBe("podman");
  expect(await new Images(folder.path).idOf(task)).toBe(imageId);
  expect(existsSync(join(folder.path, "images", `${hex}.blue`))).toBe(false);
});

it("the steps run again after a trial, and then no more", async () => {
  await migrateFolder(folder, log, true);
  const afterTrial = await leaveContainer("web.0.a", "red");
  await migrateFolder(folder, log, false);
  const later = await leaveContainer("web.0.b", "red");
  await migrateFolder(folder, log, false);
  expect([afterTrial, later].map((task) => textIn(engineFile(task.folder)))).toEqual(["podman", ""]);
});

it("a step that fails does not stop the agent, and runs again at its next start", async () => {
  const task = await leaveContainer("web.0.a", "red");
  const obstacle = `${engineFile(task.folder)}.new`;
  mkdirSync(obstacle);
  await migrateFolder(folder, log, false);
  expect(log.warn).toHaveBeenCalledWith("folder-not-migrated", expect.anything());
  rmSync(obstacle, { recursive: true });
  await migrateFolder(folder, log, false);
  expect(textIn(engineFile(task.folder))).toBe("podman");
});

it.each([
  ["0.7.0", ["binds-source"], false],
  ["0.8.0", relayMarks, true],
])("a relay of %s, with the marks %j, runs on: %s", async (_release, marks, runsOn) => {
  const relay = addressFolder(folder.path);
  onTestFinished(() => relay.clear());
  const { pid } = spawn("sleep", ["60"], { detached: true, stdio: "ignore" });
  relay.write("proxy.pid", textIn(`/proc/${pid}/stat`));
  for (const mark of marks) relay.write(mark, String(pid));
  await migrateFolder(folder, log, false);
  expect(relay.runs("proxy")).toBe(runsOn);
});
