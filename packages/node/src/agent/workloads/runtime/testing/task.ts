import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { noReservation } from "@aether/core/internal/workloads/bid/protocol";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { templateOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { endService } from "../cgroups.ts";
import { isConfined } from "../confinement.ts";
import { Launcher } from "../launcher.ts";
import { unfilterPorts } from "../port-filter.ts";
import type { Inputs, Task } from "../runtime.ts";

export const noInputs: Inputs = { environment: {}, files: [], userData: undefined };

export const assignmentOf = (template: Partial<Template> = {}, changes: Partial<Assignment> = {}): Assignment => ({
  wanted: "running",
  workload: "web",
  slot: "0",
  type: "service",
  generation: 1,
  index: 1,
  run: 1,
  dueAt: null,
  tenant: null,
  vlan: null,
  reservation: { ...noReservation, ...templateOf(template).resources, units: 1 },
  template: templateOf(template),
  ...changes,
});

/** A task in a temporary data folder of its own. End it with {@link disposeTask}. */
export function taskOf(template: Partial<Template> = {}, changes: Partial<Omit<Task, "folder">> = {}): Task {
  const id = changes.id ?? `web.0.${randomBytes(4).toString("hex")}`;
  const folder = join(mkdtempSync(join(tmpdir(), "aether-task-")), "tasks", id);
  mkdirSync(folder, { recursive: true });
  return { ...assignmentOf(template), id, host: "127.0.0.1", ports: {}, artifacts: {}, volumes: {}, ...changes, folder };
}

export const dataDirOf = (task: Task): string => dirname(dirname(task.folder));

export async function disposeTask(task: Task): Promise<void> {
  await new Launcher(dataDirOf(task)).remove(task);
  if (isConfined(task)) await unfilterPorts(task);
  endService(dataDirOf(task));
  rmSync(dataDirOf(task), { recursive: true, force: true });
}
