/** As 0.3.0 exported it. Aether itself uses `TaskSecrets`, which reads and writes the same file. */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { AgentFolder } from "@aether/node/internal/agent/folder";
import type { AgentPorts } from "@aether/node/internal/agent/ports";
import type { Task } from "@aether/node/internal/agent/workloads/runtime/runtime";
import { reasonOf } from "@aether/node/internal/agent/workloads/tasks/record";
import type { ReadSecret } from "@aether/node/internal/agent/workloads/resources/secrets";

export interface TaskSecrets {
  readonly read: ReadSecret;
  /** Stores what was read. It never rejects: a full disk must not prevent a start. */
  seal(): Promise<void>;
}

/** Texts by path. */
type Secrets = ReadonlyMap<string, string>;

const algorithm = "aes-256-gcm";
const nonceBytes = 12;
const tagBytes = 16;
const fileOf = (id: string): string => join("tasks", id, "sealed.json");

export class SealedSecrets {
  readonly #source: ReadSecret;
  readonly #folder: AgentFolder;
  readonly #agentKey: string;
  readonly #log: AgentPorts["log"];

  constructor(source: ReadSecret, folder: AgentFolder, agentKey: string, log: AgentPorts["log"]) {
    this.#source = source;
    this.#folder = folder;
    this.#agentKey = agentKey;
    this.#log = log;
  }

  async of({ id, template }: Task): Promise<TaskSecrets> {
    if (template.stay !== true) return { read: this.#source, seal: () => Promise.resolve() };
    const warn = (event: string) => (error: unknown) => this.#log.warn(event, { task: id, why: reasonOf(error) });
    const sealed = await this.#load(id).catch(warn("seal-damaged"));
    const used = new Map<string, string>();
    const fetch = (path: string): string => {
      try {
        return this.#source(path);
      } catch (error) {
        const text = sealed?.get(path);
        if (text === undefined) throw error;
        warn("sealed-secret-used")(error);
        return text;
      }
    };
    return {
      read: (path) => {
        const text = used.get(path) ?? fetch(path);
        used.set(path, text);
        return text;
      },
      seal: async () => {
        if (!isDeepStrictEqual(used, sealed)) await this.#save(id, used).catch(warn("secrets-not-sealed"));
      },
    };
  }

  async #load(id: string): Promise<Secrets> {
    const stored = await this.#folder.read<string>(fileOf(id));
    if (stored === null) return new Map();
    const bytes = Buffer.from(stored, "base64");
    const decipher = createDecipheriv(algorithm, this.#keyOf(id), bytes.subarray(0, nonceBytes), { authTagLength: tagBytes });
    decipher.setAuthTag(bytes.subarray(-tagBytes));
    const plain = Buffer.concat([decipher.update(bytes.subarray(nonceBytes, -tagBytes)), decipher.final()]);
    return new Map(JSON.parse(plain.toString()) as [string, string][]);
  }

  #save(id: string, secrets: Secrets): Promise<void> {
    const nonce = randomBytes(nonceBytes);
    const cipher = createCipheriv(algorithm, this.#keyOf(id), nonce);
    const bytes = Buffer.concat([nonce, cipher.update(JSON.stringify([...secrets])), cipher.final(), cipher.getAuthTag()]);
    return this.#folder.save(fileOf(id), bytes.toString("base64"));
  }

  #keyOf(id: string): Buffer {
    return Buffer.from(hkdfSync("sha256", this.#agentKey, "aether-sealed-secrets", id, 32));
  }
}
