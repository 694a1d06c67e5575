/** Keeps a server's base backups and pieces as plain files, in place of a repository. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { History, type BaseBackup } from "@aether/core/internal/storage/database/history";
import type { ReplayTarget } from "@aether/core/internal/storage/database/kinds";
import { makePiece, type Piece } from "@aether/core/internal/storage/database/pieces";
import { onTestFinished } from "vitest";
import type { LogChanges, LogRest } from "../../engine.ts";
import { postgresql } from "../engine.ts";
import { TestPostgres, type PostgresOptions } from "./postgres.ts";

type Stored = Piece & { readonly ranges: readonly { name: string; from: number; content: Buffer }[] };

/** It ends with the test. */
export function makePostgres(options: PostgresOptions = {}): TestPostgres {
  const postgres = new TestPostgres(options);
  onTestFinished(() => postgres.close());
  return postgres;
}

export class Archive {
  /** The server whose log is copied. */
  live: TestPostgres;
  cursor: string | null = null;
  retainedBytesMax = 2 ** 30;
  readonly #options: PostgresOptions;
  readonly #pieces: Stored[] = [];
  readonly #bases: (BaseBackup & { readonly folder: string })[] = [];

  /** Small segments make each test cross many. The table `notes` is there. */
  static async start(options: PostgresOptions = {}): Promise<Archive> {
    const archive = new Archive({ initdb: ["--wal-segsize=1"], ...options });
    await archive.live.start();
    await archive.live.sql("create table notes (id serial, text text)");
    return archive;
  }

  private constructor(options: PostgresOptions) {
    this.#options = options;
    this.live = makePostgres(options);
  }

  /** It resolves with a time between this note and any later one. */
  async write(text: string, fillerBytes = 0): Promise<number> {
    const filler = `select pg_logical_emit_message(true, '', repeat('x', ${fillerBytes}))`;
    await this.live.sql(`begin; ${filler}; insert into notes (text) values ('${text}'); commit`);
    // A commit's time has microseconds, so the millisecond of its answer may begin before it.
    await sleep(2);
    return Date.now();
  }

  async ship(): Promise<LogChanges> {
    const changes = await postgresql.readLog(this.live.server, this.cursor, this.retainedBytesMax);
    this.#store(changes);
    await postgresql.releaseLog(this.live.server, changes.cursor);
    return changes;
  }

  /** Without the server. */
  async shipFiles(): Promise<LogRest | null> {
    const changes = (await postgresql.readLogFiles?.(this.live.folder, this.cursor ?? "")) ?? null;
    if (changes !== null) this.#store(changes);
    return changes;
  }

  #store(changes: LogChanges): void {
    const ranges = changes.ranges.map(({ name, path, from, to }) => ({
      name,
      from,
      content: fs.readFileSync(path).subarray(from, to),
    }));
    this.#pieces.push({ ...makePiece(this.#pieces.at(-1), changes, "00000000"), ranges });
    this.cursor = changes.cursor;
  }

  /** `meanwhile` runs after the files are read. It resolves with the backup's folder. */
  async backUp(meanwhile?: (keepUp: () => Promise<void>) => Promise<void>): Promise<string> {
    const folder = fs.mkdtempSync(join(this.live.home, "base-"));
    const overlay = fs.mkdtempSync(join(this.live.home, "overlay-"));
    await postgresql.backUp(this.live.server, {
      storeStream: () => Promise.reject(new Error("PostgreSQL has no stream")),
      storeLiveFiles: async (excluded, finish, keepUp) => {
        const filter = (path: string): boolean => !excluded.includes(path.slice(this.live.folder.length + 1));
        fs.cpSync(this.live.folder, folder, { recursive: true, filter });
        await meanwhile?.(async () => keepUp?.(overlay));
        await this.ship();
        await finish(overlay);
      },
    });
    fs.cpSync(overlay, folder, { recursive: true });
    this.#bases.push({ folder, logAfter: this.#pieces.at(-1)?.id, endedAt: Date.now() });
    await this.ship();
    return folder;
  }

  /** A server that has not been started, on a copy of the folder. */
  copy(folder: string, options: PostgresOptions = {}): TestPostgres {
    const copy = makePostgres({ ...this.#options, ...options });
    execFileSync("cp", ["-a", folder, copy.folder]);
    fs.rmSync(join(copy.folder, "postmaster.pid"), { force: true });
    copy.takeOwnership();
    return copy;
  }

  /** Starts a server on the restored data. `damage` gets the folder of the fetched log. */
  async restore(at: number | "end", damage?: (folder: string) => void): Promise<TestPostgres> {
    const target: ReplayTarget = at === "end" ? { kind: "end" } : { kind: "time", at };
    const plan = new History(this.#pieces, this.#bases).plan(target);
    if (plan === null) throw new Error("that time is in no span");
    const restored = this.copy(plan.base.folder);
    const folder = join(restored.home, "fetched");
    fs.mkdirSync(folder);
    for (const { name, from, content } of plan.pieces.flatMap(({ ranges }) => ranges)) {
      const file = fs.openSync(join(folder, name), fs.constants.O_WRONLY | fs.constants.O_CREAT);
      fs.writeSync(file, content, 0, content.length, from);
      fs.closeSync(file);
    }
    damage?.(folder);
    const fetched = { folder, onNode: folder, target, copiedAt: Date.now(), marks: [], reportUndated: () => undefined };
    await postgresql.prepare(restored.stage, fetched, plan.reaches);
    fs.rmSync(folder, { recursive: true });
    await restored.start();
    return restored;
  }
}

export const readNotes = (postgres: TestPostgres): Promise<string> =>
  postgres.sql("select string_agg(text, ' ' order by id) from notes");
