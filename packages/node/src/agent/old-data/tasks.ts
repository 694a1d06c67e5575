/** What agents before 0.6.0 did not note about their containers. They ran all of them with podman. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { syncFolder, writeAtomically } from "@aether/system/internal/durable-file";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import type { AgentFolder } from "../folder.ts";
import { engineFile } from "../workloads/runtime/container/engine-choice.ts";
import { pidFile } from "../workloads/runtime/container/podman.ts";
import type { TaskRecord } from "../workloads/tasks/ports.ts";

const listTasks = (dataDir: string): readonly string[] => namesIn(join(dataDir, "tasks"), /^[^.]/);

/** Only podman's pid file showed that a task has a container. */
export async function noteContainerEngines({ path }: AgentFolder): Promise<void> {
  for (const id of listTasks(path)) {
    const folder = join(path, "tasks", id);
    if (existsSync(pidFile({ folder })) && !existsSync(engineFile(folder))) await writeAtomically(engineFile(folder), "podman");
  }
}

/** An image had one record for all tenants. A task that is prepared has proved its right to the image, and must start without a registry. */
export async function recordImagesByTenant(folder: AgentFolder): Promise<void> {
  for (const id of listTasks(folder.path)) {
    // The store of tasks deals with a damaged record.
    const record = await folder.read<TaskRecord>(join("tasks", id, "task.json")).catch(() => null);
    const { tenant = null, template } = record?.task ?? {};
    const image = template?.image;
    if (record?.stage === "new" || tenant === null || image === undefined) continue;
    const shared = join(folder.path, "images", ("digest" in image ? image.digest : image.reference).slice(-64));
    const own = `${shared}.${tenant}`;
    if (!existsSync(shared) || existsSync(own)) continue;
    await writeAtomically(own, textIn(shared));
    await syncFolder(dirname(own));
  }
}
