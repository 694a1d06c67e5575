/** Shells, commands and copies that this member has served without a leader. Each is a file until the log has it. */
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import type { OpenAccess } from "@aether/core/internal/workloads/exec/commands";
import { writePrivateFile } from "@aether/system/internal/durable-file";

export interface LateAccess {
  readonly workload: string;
  readonly opening: Parameters<typeof OpenAccess.of>[1];
  /** The exit code. Null while it runs, and when it ended without one. */
  readonly code: number | null;
}

export class LateAccesses {
  /** By session. */
  readonly all = new Map<string, LateAccess>();
  /** Resolves when `all` has those of an earlier process. */
  readonly loaded: Promise<void>;
  readonly #folder: string;

  constructor(dataDir: string) {
    this.#folder = join(dataDir, "accesses");
    this.loaded = this.#load();
  }

  async save(access: LateAccess): Promise<void> {
    await writePrivateFile(this.#fileOf(access.opening.session), JSON.stringify(access));
    this.all.set(access.opening.session, access);
  }

  async delete(session: string): Promise<void> {
    this.all.delete(session);
    await rm(this.#fileOf(session), { force: true });
  }

  #fileOf = (session: string): string => join(this.#folder, `${session}.json`);

  /** A damaged file stays where it is, for a person to read. */
  async #load(): Promise<void> {
    for (const name of await readdir(this.#folder).catch(() => [])) {
      if (!name.endsWith(".json")) continue;
      await readFile(join(this.#folder, name), "utf8")
        .then((text) => JSON.parse(text) as LateAccess)
        .then((access) => this.all.set(access.opening.session, access))
        .catch(() => undefined);
    }
  }
}
