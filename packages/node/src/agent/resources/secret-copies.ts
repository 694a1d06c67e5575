/** The encrypted copy of a task's secrets: on disk if the task stays, else in memory until the next boot (docs/internals/runtimes.md). */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { AgentFolder } from "../folder.ts";
import { isOwnFolder, makeRunFolder, runPath } from "../runtime/launcher.ts";
import type { Task } from "../runtime/runtime.ts";
import { textIn } from "../telemetry/reading.ts";

export type Copy = ReadonlyMap<string, string>;

const algorithm = "aes-256-gcm";
const [nonceBytes, tagBytes] = [12, 16];
const fileOf = (id: string): string => join("tasks", id, "sealed.json");

export class SecretCopies {
  readonly #folder: AgentFolder;
  readonly #agentKey: string;

  constructor(folder: AgentFolder, agentKey: string) {
    [this.#folder, this.#agentKey] = [folder, agentKey];
  }

  /** Rejects when it is damaged. */
  async load(task: Task): Promise<Copy> {
    const inMemory = () => (isOwnFolder(runPath(task)) ? textIn(join(runPath(task), "sealed")) : "");
    const stored = task.template.stay === true ? await this.#folder.read<string>(fileOf(task.id)) : inMemory();
    if (stored === null || stored === "") return new Map();
    const bytes = Buffer.from(stored, "base64");
    const decipher = createDecipheriv(algorithm, this.#keyOf(task), bytes.subarray(0, nonceBytes), { authTagLength: tagBytes });
    decipher.setAuthTag(bytes.subarray(-tagBytes));
    const plain = Buffer.concat([decipher.update(bytes.subarray(nonceBytes, -tagBytes)), decipher.final()]);
    return new Map(JSON.parse(plain.toString()) as [string, string][]);
  }

  async save(task: Task, copy: Copy): Promise<void> {
    const nonce = randomBytes(nonceBytes);
    const cipher = createCipheriv(algorithm, this.#keyOf(task), nonce);
    const sealed = Buffer.concat([nonce, cipher.update(JSON.stringify([...copy])), cipher.final(), cipher.getAuthTag()]);
    if (task.template.stay === true) return this.#folder.save(fileOf(task.id), sealed.toString("base64"));
    const file = join(makeRunFolder(task), "sealed");
    await writeFile(`${file}.new`, sealed.toString("base64"), { mode: 0o600 });
    await rename(`${file}.new`, file);
  }

  #keyOf({ id }: Task): Buffer {
    return Buffer.from(hkdfSync("sha256", this.#agentKey, "aether-sealed-secrets", id, 32));
  }
}
