/**
 * The encrypted copy of a task's secrets. It is on disk for a task with `stay`, which starts without the members, and otherwise in memory until
 * the next boot (docs/internals/workloads.md).
 */
import { hkdfSync } from "node:crypto";
import { join } from "node:path";
import { writeAtomically } from "@aether/system/internal/durable-file";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { AgentFolder } from "../../folder.ts";
import { isOwnFolder, makeRunFolder, runPath } from "../runtime/launcher.ts";
import type { Task } from "../runtime/runtime.ts";
import { sealJson, unsealJson } from "./sealed-json.ts";

export type Copy = ReadonlyMap<string, string>;

const fileOf = (id: string): string => join("tasks", id, "sealed.json");

export class SecretCopies {
  readonly #folder: AgentFolder;
  readonly #agentKey: string;

  constructor(folder: AgentFolder, agentKey: string) {
    this.#folder = folder;
    this.#agentKey = agentKey;
  }

  /** Rejects when it is damaged. */
  async load(task: Task): Promise<Copy> {
    const inMemory = () => (isOwnFolder(runPath(task)) ? textIn(join(runPath(task), "sealed")) : "");
    const stored = task.template.stay === true ? await this.#folder.read<string>(fileOf(task.id)) : inMemory();
    return unseal(this.#agentKey, task.id, stored);
  }

  async save(task: Task, copy: Copy): Promise<void> {
    const sealed = seal(this.#agentKey, task.id, copy);
    if (task.template.stay === true) return this.#folder.save(fileOf(task.id), sealed);
    await writeAtomically(join(makeRunFolder(task), "sealed"), sealed, { mode: 0o600 });
  }
}

/** A copy in this file of the data folder. */
export const copyOnDisk = (folder: AgentFolder, agentKey: string, file: string) => ({
  load: async (): Promise<Copy> => unseal(agentKey, `/${file}`, await folder.read<string>(file)),
  save: (copy: Copy): Promise<void> => folder.save(file, seal(agentKey, `/${file}`, copy)),
});

/** A copy in the run folder of something that is no task. */
export const copyInMemory = (place: Pick<Task, "folder">, agentKey: string) => ({
  load: async (): Promise<Copy> => unseal(agentKey, place.folder, textIn(join(makeRunFolder(place), "sealed"))),
  save: (copy: Copy): Promise<void> =>
    writeAtomically(join(makeRunFolder(place), "sealed"), seal(agentKey, place.folder, copy), { mode: 0o600 }),
});

/** `owner`: a task's id, or "/FILE" for a copy that belongs to no task. */
const deriveKey = (agentKey: string, owner: string): Buffer =>
  Buffer.from(hkdfSync("sha256", agentKey, "aether-sealed-secrets", owner, 32));

function seal(agentKey: string, owner: string, copy: Copy): string {
  return sealJson(deriveKey(agentKey, owner), [...copy]).toString("base64");
}

function unseal(agentKey: string, owner: string, sealed: string | null): Copy {
  if (sealed === null || sealed === "") return new Map();
  return new Map(unsealJson(deriveKey(agentKey, owner), Buffer.from(sealed, "base64")) as [string, string][]);
}
