/** A node's part of a search: the lines of the selected logs, filtered and merged by time, as lines of JSON (docs/internals/workloads.md). */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { LogSearchOrder } from "@aether/core/internal/workloads/exec/routes";
import { mergeByTime } from "@aether/core/internal/workloads/logs/merge";
import { isOfInstance, type FoundLine, type LogCursor, type SearchRecord } from "@aether/core/internal/workloads/logs/search";
import { logName } from "../runtime/log-format.ts";
import type { SearchClient } from "../streams/serve.ts";
import { isSelected, listKeptLogs, type KeptLog } from "./kept-logs.ts";
import { readLines } from "./lines.ts";
import { fileTimeSlackMs } from "./marks.ts";
import { openMatcher, type Matcher } from "./matcher.ts";

const pollMs = 250;

export async function* searchLogs(dataDir: string, order: LogSearchOrder, client: SearchClient): AsyncGenerator<Buffer> {
  const matcher = await openMatcher(order.grep, order.ignoresCase === true);
  try {
    for await (const records of new Search(dataDir, order, client, matcher).run())
      yield Buffer.from(records.map((record) => `${JSON.stringify(record)}\n`).join(""));
  } finally {
    await matcher.close();
  }
}

class Search {
  readonly #dataDir: string;
  readonly #order: LogSearchOrder;
  readonly #client: SearchClient;
  readonly #matcher: Matcher;
  /** The placements whose labels have been looked at, and those of which the client has them. */
  readonly #examined = new Set<string>();
  readonly #announced = new Set<string>();
  readonly #gaps: string[] = [];
  #logs = new Map<string, KeptLog>();
  #cursors: Map<string, LogCursor>;
  #sinceMs: number;

  constructor(dataDir: string, order: LogSearchOrder, client: SearchClient, matcher: Matcher) {
    this.#dataDir = dataDir;
    this.#order = order;
    this.#client = client;
    this.#matcher = matcher;
    this.#cursors = new Map(Object.entries(order.from ?? {}));
    this.#sinceMs = order.sinceMs ?? 0;
  }

  async *run(): AsyncGenerator<readonly SearchRecord[]> {
    const { lines, from, follow } = this.#order;
    await this.#findLogs();
    // A search that is resumed has had the logs of removed instances, and gets no cursors for those.
    if (from !== undefined) this.#forgetRemoved();
    if (lines !== undefined) await this.#skipToLast(lines);
    yield* this.#readRecords(!follow);
    this.#forgetRemoved();
    const cursors = [...this.#cursors].filter(([placement]) => this.#logs.has(placement));
    yield [{ kind: "caught-up", sinceMs: this.#sinceMs, cursors: Object.fromEntries(cursors) }];
    for (let isLast = !follow; !isLast && this.#client.isOpen();) {
      await sleep(pollMs);
      isLast = !this.#client.follows();
      await this.#findLogs();
      yield* this.#readRecords(isLast);
    }
  }

  async #findLogs(): Promise<void> {
    const { selector, instance, only } = this.#order;
    const isWanted = (placement: string): boolean =>
      !this.#examined.has(placement) && isOfInstance(placement, instance) && only?.includes(placement) !== false;
    for (const log of await listKeptLogs(this.#dataDir, isWanted)) {
      if (await isSelected(selector, log)) this.#logs.set(log.placement, log);
      // A new task gets its labels a moment after its folder.
      if (log.isLabelled || log.isRemoved) this.#examined.add(log.placement);
    }
  }

  #forgetRemoved(): void {
    this.#logs = new Map([...this.#logs].filter(([, { isRemoved }]) => !isRemoved));
  }

  /** It reads twice, so that it holds only times in memory. Lines of the same time as the first come too, and the client drops them. */
  async #skipToLast(count: number): Promise<void> {
    const cursors = new Map(this.#cursors);
    let times: number[] = [];
    for await (const lines of await this.#merge(true)) {
      times.push(...lines.map(({ atMs }) => atMs));
      if (times.length > 2 * count) times = times.slice(times.length - count);
    }
    if (count === 0) return;
    this.#cursors = cursors;
    if (times.length >= count) this.#sinceMs = times.slice(-count).reduce((a, b) => Math.min(a, b));
  }

  async *#readRecords(isLast: boolean): AsyncGenerator<readonly SearchRecord[]> {
    for await (const lines of await this.#merge(isLast)) {
      const records: SearchRecord[] = this.#gaps.splice(0).map((placement) => ({ kind: "gap", placement }));
      for (const line of lines) {
        const { placement } = line;
        const log = this.#announced.has(placement) ? undefined : this.#logs.get(placement);
        if (log !== undefined) records.push({ kind: "log", placement, labels: log.labels });
        this.#announced.add(placement);
        records.push({ kind: "line", ...line });
      }
      yield records;
    }
  }

  async #merge(takesUnfinished: boolean): Promise<AsyncGenerator<FoundLine[]>> {
    const sources = [];
    for (const log of this.#logs.values())
      sources.push({ startMs: await readStartMs(log), batches: this.#readLog(log, takesUnfinished) });
    return mergeByTime(sources);
  }

  async *#readLog({ placement, folder }: KeptLog, takesUnfinished: boolean): AsyncGenerator<readonly FoundLine[]> {
    const { untilMs = Infinity } = this.#order;
    const sinceMs = this.#sinceMs;
    const options = { from: this.#cursors.get(placement), sinceMs, ...(takesUnfinished && { unfinishedMs: 0 }) };
    for await (const { lines, followsGap } of readLines(folder, options)) {
      if (!this.#client.isOpen()) return;
      if (followsGap) this.#gaps.push(placement);
      // A line without a time of its own counts if it may lie in the span.
      const inSpan = lines.filter(({ atMs, earliestMs }) => atMs >= sinceMs && Math.floor(earliestMs) <= untilMs);
      const found = await this.#matcher.filter(inSpan);
      const last = lines.at(-1);
      if (last !== undefined) this.#cursors.set(placement, last.cursor);
      yield found.map(({ atMs, stream, text, cursor }) => ({ placement, atMs, stream, text, cursor }));
    }
  }
}

/** A log that may still grow is opened at once. */
async function readStartMs({ folder, isRemoved }: KeptLog): Promise<number> {
  if (!isRemoved) return 0;
  const oldest = await stat(join(folder, `${logName}.1`))
    .catch(() => stat(join(folder, logName)))
    .catch(() => undefined);
  return Math.min(oldest?.birthtimeMs ?? 0, oldest?.mtimeMs ?? 0) - fileTimeSlackMs;
}
