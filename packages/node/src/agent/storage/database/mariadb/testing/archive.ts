/** Stands in for the repository of one test server: it keeps a base backup and the ranges of the log, and restores from them. */
import { appendFileSync, mkdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import type { ReplayTarget } from "@aether/core/internal/storage/database/kinds";
import type { LogChanges } from "../../engine.ts";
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
  readonly source: TestMariadb;
  readonly #options: MariadbOptions;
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
  }

  async copyLog({ bound = 2 ** 30, isStored = true } = {}): Promise<LogChanges["link"]["kind"]> {
    const { link, ranges, cursor } = await mariadb.readLog(this.source.server, this.cursor, bound);
    if (!isStored) return link.kind;
    this.pieces.push(ranges.map(({ name, path, from, to }) => ({ name, from, bytes: readFileSync(path).subarray(from, to) })));
    this.cursor = cursor;
    await mariadb.releaseLog(this.source.server, cursor);
    return link.kind;
  }

  async backUp(): Promise<void> {
    this.pieces = [];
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
    await mariadb.prepare(restored.stage, target && { folder: log, onNode: log, target, copiedAt: Date.now() });
    await restored.start();
    return restored;
  }

  #makeServer(): TestMariadb {
    const server = new TestMariadb(this.#options);
    onTestFinished(() => server.close());
    return server;
  }
}
