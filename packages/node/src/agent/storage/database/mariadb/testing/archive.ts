/** Stands in for the repository of one test server: it keeps a base backup and the ranges of the log, and restores from them. */
import { appendFileSync, mkdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import type { ReplayTarget, Span } from "@aether/core/internal/storage/database/kinds";
import type { LogChanges, LogMark, LogRest } from "../../engine.ts";
import { listMarks, LogMarks, markEachSecond } from "../../log/marks.ts";
import { markLog, readLogFiles } from "../binary-log.ts";
import { mariadb } from "../engine.ts";
import { TestMariadb, type MariadbOptions } from "./mariadb.ts";

interface Stored {
  readonly name: string;
  readonly from: number;
  readonly bytes: Buffer;
}

export class Archive {
  /** Those after the base backup's beginning. */
  pieces: (readonly Stored[])[] = [];
  cursor: string | null = null;
  /** False: as while the agent is dead. */
  isMarking = true;
  /** What the last restore has reported. */
  undated: Span | null = null;
  readonly source: TestMariadb;
  readonly #options: MariadbOptions;
  readonly #newMarks = new LogMarks();
  #storedMarks: LogMark[] = [];
  #base: Stored | undefined;

  static async start(options: MariadbOptions, start?: Parameters<TestMariadb["start"]>[0]): Promise<Archive> {
    const archive = new Archive(options);
    await archive.source.install();
    await archive.source.start(start);
    return archive;
  }

  private constructor(options: MariadbOptions) {
    this.#options = options;
    this.source = this.#makeServer();
    const closing = new AbortController();
    onTestFinished(() => closing.abort());
    void markEachSecond(() => this.#mark(), closing.signal);
  }

  async copyLog({ bound = 2 ** 30, isStored = true } = {}): Promise<LogChanges["link"]["kind"]> {
    const changes = await mariadb.readLog(this.source.server, this.cursor, bound);
    if (!isStored) return changes.link.kind;
    await this.#store(changes);
    await mariadb.releaseLog(this.source.server, changes.cursor);
    return changes.link.kind;
  }

  /** Without the server. */
  async copyFiles(): Promise<LogRest | null> {
    const changes = await readLogFiles(this.source.folder, this.cursor ?? "");
    if (changes !== null) await this.#store(changes);
    return changes;
  }

  async #store({ ranges, cursor, at }: LogChanges): Promise<void> {
    this.pieces.push(ranges.map(({ name, path, from, to }) => ({ name, from, bytes: readFileSync(path).subarray(from, to) })));
    await this.#mark();
    await this.#newMarks.handOver(async (marks) => {
      this.#storedMarks.push(...listMarks(at, { cursor, ...(marks.length > 0 && { marks }) }));
    });
    this.cursor = cursor;
  }

  async backUp(): Promise<void> {
    this.pieces = [];
    this.#storedMarks = [];
    await mariadb.backUp(this.source.server, {
      storeLiveFiles: () => Promise.reject(new Error("MariaDB has its own program")),
      storeStream: async (name, stream, exited) => {
        const bytes = await buffer(stream);
        if ((await exited) !== 0) throw new Error("discarded");
        this.#base = { name, from: 0, bytes };
      },
    });
  }

  /** It resolves with a running server on the restored data. */
  async restore(target: ReplayTarget | null, pieces = this.pieces): Promise<TestMariadb> {
    const restored = this.#makeServer();
    writeFileSync(join(restored.folder, this.#base?.name ?? ""), this.#base?.bytes ?? "");
    const log = join(restored.home, "fetched");
    mkdirSync(log);
    for (const { name, from, bytes } of pieces.flat()) {
      appendFileSync(join(log, name), "");
      truncateSync(join(log, name), from);
      appendFileSync(join(log, name), bytes);
    }
    this.undated = null;
    const reportUndated = (began: Span): void => void (this.undated = began);
    const fetched = { folder: log, onNode: log, copiedAt: Date.now(), marks: this.#storedMarks, reportUndated };
    await mariadb.prepare(restored.stage, target && { ...fetched, target });
    await restored.start();
    return restored;
  }

  async #mark(): Promise<void> {
    if (this.isMarking && this.cursor !== null) this.#newMarks.add(await markLog(this.source.folder, this.cursor));
  }

  #makeServer(): TestMariadb {
    const server = new TestMariadb(this.#options);
    onTestFinished(() => server.close());
    return server;
  }
}
