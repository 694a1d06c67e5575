/** A member's copies of the services' histories: `scaling/KEY.json` in its data folder. Losing one only delays a forecast. */
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import * as Schema from "effect/Schema";
import type { Service } from "@aether/core/internal/delivery/application/state";
import { History } from "@aether/core/internal/delivery/scaling/history";
import { Series } from "@aether/core/internal/delivery/scaling/routes";
import { writeAtomically } from "@aether/system/internal/durable-file";

const isSeries = Schema.is(Series);

/** The key includes the tenant, so that another tenant's service of the same name does not inherit the history. */
export const historyKey = ({ id, row }: Pick<Service, "id" | "row">): string =>
  row.tenant === null ? id : `${id}@${row.tenant}`;

export class HistoryStore {
  readonly #folder: string;
  readonly #open = new Map<string, Promise<History>>();
  readonly #savedTo = new WeakMap<History, number>();

  constructor(dataDir: string) {
    this.#folder = join(dataDir, "scaling");
  }

  /** `key` is a {@link historyKey}. A damaged file counts as none. */
  open(key: string): Promise<History> {
    return this.#open.getOrInsertComputed(key, () => this.#read(key));
  }

  /** Writes the histories that have at least so many unsaved minutes. */
  async save(minutes: number): Promise<void> {
    for (const [key, opening] of this.#open) {
      const history = await opening;
      const { newest } = history;
      const file = join(this.#folder, `${key}.json`);
      if (newest - (this.#savedTo.get(history) ?? 0) < minutes) continue;
      await mkdir(this.#folder, { recursive: true, mode: 0o700 });
      await writeAtomically(file, JSON.stringify(history.series(0, newest)));
      this.#savedTo.set(history, newest);
    }
  }

  async keepOnly(keys: ReadonlySet<string>): Promise<void> {
    for (const key of this.#open.keys()) if (!keys.has(key)) this.#open.delete(key);
    for (const name of await readdir(this.#folder).catch(() => []))
      if (!keys.has(name.replace(/\.json(?:\.new)?$/, ""))) await rm(join(this.#folder, name), { force: true });
  }

  async #read(key: string): Promise<History> {
    const history = new History();
    const stored = await readFile(join(this.#folder, `${key}.json`), "utf8")
      .then((text): unknown => JSON.parse(text))
      .catch(() => undefined);
    if (isSeries(stored)) history.merge(stored);
    this.#savedTo.set(history, history.newest);
    return history;
  }
}
