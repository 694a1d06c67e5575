/** Stores the records of tasks, and the last lease, in the agent's folder `tasks`: docs/internals/workloads/runtimes.md. */
import { existsSync } from "node:fs";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { syncFolder, writeAtomically } from "@aether/cloud/internal/local/durable-file";
import type { AgentFolder } from "../../folder.ts";
import { AgentFault } from "../../host.ts";
import { bootId } from "../runtime/processes.ts";
import { removeTree } from "../runtime/remove-tree.ts";
import { logName } from "../runtime/shim.ts";
import { textIn } from "../../monitoring/telemetry/reading.ts";
import type { StoredWork, TaskRecord } from "../tasks/ports.ts";
import { newRecord } from "../tasks/record.ts";
import { isId } from "../tasks/view.ts";

const recordName = "task.json";

export class TaskStore {
  readonly path: string;
  readonly #folder: AgentFolder;
  readonly #leaseFile: string;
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
    // The task's folder may be new.
    const synced = syncFolder(this.path);
    await Promise.all([this.#folder.save(join("tasks", record.id, recordName), record), synced]);
  }

  /** Deletes everything in a task's folder except its record and its log. */
  async trim(id: string): Promise<void> {
    for (const name of await listFolder(join(this.path, id)))
      if (name !== recordName && !name.startsWith(logName)) await removeTree(join(this.path, id, name));
  }

  delete = (id: string): Promise<void> => this.trim(id).then(() => rm(join(this.path, id), { recursive: true, force: true }));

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
