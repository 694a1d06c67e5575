import { machineRecord, machineTemplate } from "@aether/core/internal/migration/vm/testing/machine";
import { expect, it } from "vitest";
import type { Launcher } from "../launcher.ts";
import type { Task } from "../runtime.ts";
import { assignmentOf } from "../testing/task.ts";
import { MachineRuntime, type Engine } from "./machine-runtime.ts";

/** What becomes of a guest that stands still on a full disk when its task is stopped. */
async function stopOnFullDisk(changes: Partial<Task>): Promise<readonly string[]> {
  const steps: string[] = [];
  const launcher = {
    observe: async () => ({ state: "running", exited: Promise.withResolvers().promise }),
    runFolder: () => "",
    stop: async () => void steps.push("killed"),
  };
  const engine: Partial<Engine> = {
    askToStop: async () => undefined,
    whyPaused: async () => "full-disk",
    retryFullDisks: async () => [String(steps.push("continued"))],
  };
  const task = { ...assignmentOf(machineTemplate), ...changes } as Task;
  await new MachineRuntime(launcher as unknown as Launcher, engine as Engine).stop(task, 50);
  return steps;
}

it("a stop lets a guest on a full disk go on, so that it can shut down", async () => {
  expect(await stopOnFullDisk({})).toEqual(["continued", "killed"]);
});

it("a guest that has arrived in that state never runs on the target of an aborted migration", async () => {
  expect(await stopOnFullDisk({ incoming: { migration: "m", machine: machineRecord } })).toEqual(["killed"]);
});
