/** Stores the records of tasks, and the last lease, in the agent's folder `tasks`: docs/internals/workloads.md. */
import { existsSync } from "node:fs";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { logLabelsOf } from "@aether/core/internal/workloads/logs/labels";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { syncFolder, writeAtomically, writeAtomicallySync } from "@aether/system/internal/durable-file";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { AgentFolder } from "../../folder.ts";
import { AgentFault } from "../../host.ts";
import { keepRemovedLog } from "../logs/kept-logs.ts";
import { labelsName, logName } from "../runtime/log-format.ts";
import { bootId } from "../runtime/processes.ts";
import { removeTree } from "../runtime/remove-tree.ts";
import type { StoredWork, TaskRecord } from "../tasks/ports.ts";
import { newRecord } from "../tasks/record.ts";
import { isId } from "../tasks/view.ts";
import { keptFolderName } from "../runtime/kept-files.ts";

const recordName = "task.json";

export class TaskStore {
  readonly path: string;
  readonly #folder: AgentFolder;
  readonly #leaseFile: string;
  /** By task: the application with which `label` was last called. */
  readonly #labelled = new Map<string, string | null>();
  #leaseSaved = Promise.resolve();
  #leaseUntil = 0;

  constructor(folder: AgentFolder) {
    this.#folder = folder;
    this.path = join(folder.path, "tasks");
    this.#leaseFile = join(this.path, ".lease");
  }

  placeOf = (id: string) => ({ id, folder: join(this.path, id) });

  /** A damaged record cannot say whether its task has run. So `kill` ends that task, and it counts as stopped. */
  async load(kill: (id: string) => Promise<void>): Promise<StoredWork> {
    const records: TaskRecord[] = [];
    for (const id of (await listFolder(this.path)).filter(isId)) {
      const record = await this.#folder.read<TaskRecord>(join("tasks", id, recordName)).catch(async (error: unknown) => {
        if (!(error instanceof AgentFault) || error.kind !== "damaged") throw error;
        await kill(id);
        return newRecord(id, { phase: "stopped", message: "its record on the node was damaged; check the disk" });
      });
      if (record === null) await this.delete(id);
      else records.push(record);
    }
    const [boot, until] = textIn(this.#leaseFile).split(" ");
    return { records, leaseUntil: (boot === bootId() && Number(until)) || 0 };
  }

  async save(record: TaskRecord): Promise<void> {
    await this.#folder.reserve.withRoom(() => mkdir(join(this.path, record.id), { recursive: true, mode: 0o700 }));
    if (record.task !== null) this.label(record.id, record.task);
    // The task's folder may be new.
    const synced = syncFolder(this.path);
    await Promise.all([this.#folder.save(join("tasks", record.id, recordName), record), synced]);
  }

  /** Deletes everything in a task's folder except its record, its log and the files that are set aside. */
  async trim(id: string): Promise<void> {
    for (const name of await listFolder(join(this.path, id)))
      if (name !== recordName && name !== keptFolderName && !name.startsWith(logName))
        await removeTree(join(this.path, id, name));
  }

  /** Its log moves to the folder `logs`. A disk that has no room for that loses it. */
  async delete(id: string): Promise<void> {
    const folder = join(this.path, id);
    await this.trim(id);
    await removeTree(join(folder, keptFolderName));
    await rm(join(folder, recordName), { force: true });
    this.#labelled.delete(id);
    await keepRemovedLog(this.#folder.path, id).catch(() => undefined);
    await removeTree(folder);
  }

  /** Stores the labels of a task's log, unless it has some. The next call tries again if the folder is missing, or the disk is full. */
  label(id: string, assignment: Assignment): void {
    const labels = logLabelsOf(assignment);
    if (this.#labelled.get(id) === labels.application) return;
    const file = join(this.path, id, labelsName);
    try {
      // A stored task may lack its application, and then learns it from the view. A release never changes.
      const stored = textIn(file);
      const isKnown = stored !== "" && (labels.application === null || !stored.includes('"application":null'));
      if (!isKnown) writeAtomicallySync(file, JSON.stringify(labels));
      this.#labelled.set(id, labels.application);
    } catch {
      // The log stays readable by its placement's name.
    }
  }

  /** If this fails, the next process only stops its singletons until it has a lease of its own. */
  saveLease(until: number): void {
    if (until === this.#leaseUntil) return;
    this.#leaseUntil = until;
    const save = async (): Promise<void> => {
      const { reserve } = this.#folder;
      const text = `${bootId()} ${until}`;
      await reserve.withRoom(() => mkdir(this.path, { recursive: true, mode: 0o700 }));
      await reserve.save(this.#leaseFile, text, () => writeAtomically(this.#leaseFile, text));
    };
    this.#leaseSaved = this.#leaseSaved.then(save).catch(() => undefined);
  }
}

const listFolder = (folder: string): Promise<readonly string[]> => (existsSync(folder) ? readdir(folder) : Promise.resolve([]));
