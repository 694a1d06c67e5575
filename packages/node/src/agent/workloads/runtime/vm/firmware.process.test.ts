import { chownSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { firmwareFiles } from "@aether/core/internal/workloads/spec/firmware";
import { expect, it, onTestFinished } from "vitest";
import { makeRunFolder } from "../launcher.ts";
import type { Task } from "../runtime.ts";
import { disposeTask, noInputs, taskOf } from "../testing/task.ts";
import { failureMessage, runTool } from "../tool.ts";
import { admitEngine, engineUidOf, findEngineUser } from "./engine-user.ts";
import { probeTpm, tpmCommands, writeTpmKey } from "./firmware.ts";
import { linux } from "./testing/guests.ts";

const user = await findEngineUser({ id: "db.0.2" });
const ofSource = engineUidOf({ id: "db.0.1" });
const lack = (await probeTpm()) ?? (await failureMessage(runTool("strace", ["-V"])));
/** swtpm ends if its socket has moved between its bind and its chmod. This widens that moment, as a busy node does. */
const slowChmod = ["-f", "-o", "/dev/null", "-e", "trace=/chmod", "-e", "inject=/chmod:delay_enter=300000"];

it.skipIf(user === null || lack !== null).each([
  ["a start", "nfs", false, user?.uid],
  ["an arrival", "folder", true, user?.uid],
  ["an arrival, whose source still writes to it,", "nfs", true, ofSource],
] as const)("after %s on %s, swtpm runs as the owner of its state", async (_, driver, isIncoming, uid) => {
  const made = taskOf({ kind: "vm", vm: { ...linux, tpm: true }, volumes: [{ name: "root", path: "/", sizeBytes: 1, driver }] });
  onTestFinished(() => disposeTask(made));
  const cwd = makeRunFolder(made);
  const path = join(made.folder, "volume");
  const task = { ...made, volumes: { root: { type: "folder", path } }, ...(isIncoming && { incoming: {} }) } as Task;
  const state = join(path, firmwareFiles.tpm);
  mkdirSync(path, 0o700);
  writeFileSync(state, "", { mode: 0o600 });
  chownSync(state, ofSource, 0);
  await admitEngine(cwd, user);
  await writeTpmKey(cwd, task, { ...noInputs, tpmKey: "k".repeat(32) });
  const script = [...tpmCommands(task, user), "sleep 0.5; grep ^Uid: /proc/$!/status; kill -9 $!; test -S tpm"].join("\n");
  const [, runsAs] = (await runTool("strace", [...slowChmod, "sh", "-c", script], { cwd })).split("\t");
  expect([Number(runsAs), statSync(state).uid]).toEqual([uid, uid]);
});
