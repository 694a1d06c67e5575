/**
 * `aether logs` with a time or a pattern, or for an application. A member says which nodes have logs, each node filters and merges its own,
 * and this command merges the nodes. A node that fails does not keep the others' lines from being printed.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { mergeByTime } from "@aether/core/internal/workloads/logs/merge";
import { isOfInstance } from "@aether/core/internal/workloads/logs/search";
import type { LogSources } from "@aether/core/internal/workloads/logs/shapes";
import { clientOf } from "../../base/context/api.ts";
import type { Context } from "../../base/context/contexts.ts";
import type { StaleReads } from "../../base/context/stale-reads.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { formatEmptyLog } from "./empty-log.ts";
import { parseTarget } from "./instances.ts";
import { printKeptLines } from "./kept-lines.ts";
import { NodeSearch, type SearchTarget, type ShownLine } from "./node-search.ts";
import { parseFilters } from "./search-flags.ts";
import { SearchOutput } from "./search-output.ts";

type Source = LogSources["nodes"][number];

const watchMs = 1_000;
const nodesMax = 200;

/** `only`: the placements of `--previous`. */
export async function search(
  { api, context }: { readonly api: StaleReads; readonly context: Context },
  call: Invocation,
  shell: Shell,
  only?: readonly string[],
): Promise<number> {
  const { name: word, given } = parseTarget(call);
  const name = word.replace(/\/$/, "");
  const isApplication = name !== word;
  // "web.1" names a slot, and "web.1.3f9c1e5a" a placement.
  const instance = given?.split(".").length === 2 ? given.split(".")[1] : given;
  const request = { ...parseFilters(call, Date.now()), isApplication, instance, only };
  const readSources = (forgotten: boolean): Promise<LogSources> =>
    clientOf(api).workloads.logSources(name, { query: { application: `${isApplication}`, forgotten: `${forgotten}` } });
  const sources = await readSources(only === undefined);
  if (!sources.exists && sources.nodes.length === 0)
    throw new Failure(exit.notFound, `there is no ${isApplication ? "application" : "workload"} ${name}`, "aether app list");
  if (!sources.isComplete) shell.err("note: a node has not answered in time; logs of earlier releases may be missing\n");
  const output = new SearchOutput(call, shell, api.isStale);
  const run = new SearchRun({ context, shell, name, request, isStale: api.isStale }, output);
  try {
    await run.printStored(sources);
    if (request.follow) await run.follow(sources, () => readSources(false));
    else if (!output.hasPrinted) shell.err(formatEmptyLog(call));
  } finally {
    run.abort();
  }
  return exit.done;
}

class SearchRun {
  readonly #target: SearchTarget;
  readonly #output: SearchOutput;
  readonly #searches = new Map<string, NodeSearch>();
  #isEnding = false;

  constructor(target: SearchTarget, output: SearchOutput) {
    this.#target = target;
    this.#output = output;
  }

  async printStored(sources: LogSources): Promise<void> {
    const { shell, name, request } = this.#target;
    const chosen = this.#choose(sources);
    if (chosen.length > nodesMax)
      throw usage(`${name} has logs on more than ${nodesMax} nodes`, "choose a service, or an instance with --instance");
    const failures = new Map<string, Failure>();
    const batches = await Promise.all(chosen.map(({ node }) => this.#openStored(node, failures)));
    let last: ShownLine[] = [];
    for await (const lines of mergeByTime(batches.map((each) => ({ startMs: 0, batches: each })))) {
      if (request.lines === undefined) await this.#output.print(lines);
      else last.push(...lines);
      if (last.length > 2 * (request.lines ?? 0)) last = last.slice(last.length - (request.lines ?? 0));
    }
    await this.#output.print(last.slice(Math.max(0, last.length - (request.lines ?? 0))));
    this.#noteDeparted(sources);
    for (const { node, placements } of chosen) {
      if (failures.get(node)?.code !== exit.notReady) continue;
      printKeptLines(placements, shell, request);
      // A node that died before the span would otherwise fail every later search.
      if (placements.length === 0) shell.err(`note: node ${node} does not answer; it may have lines of earlier instances\n`);
      if (placements.length === 0) failures.delete(node);
    }
    const all = [...failures.values()];
    const fatal = all.find(({ code }) => code !== exit.notReady) ?? (request.follow ? undefined : all.at(-1));
    for (const message of new Set(all.map((each) => each.message))) if (message !== fatal?.message) shell.err(`${message}\n`);
    if (fatal !== undefined) throw fatal;
  }

  /** Until a search fails for good, or nothing is left to run. While no member answers, the nodes that are known stay in use. */
  async follow(first: LogSources, readSources: () => Promise<LogSources>): Promise<void> {
    const errors: unknown[] = [];
    const begin = (each: NodeSearch) => this.#followNode(each).catch((error: unknown) => void errors.push(error));
    const followed = [...this.#searches.values()].map(begin);
    for (let sources = first; errors.length === 0;) {
      for (const { node } of this.#choose(sources)) if (!this.#searches.has(node)) followed.push(begin(this.#add(node, true)));
      if (sources.isOver) {
        this.#isEnding = true;
        for (const each of this.#searches.values()) each.finish();
        await Promise.all(followed);
        if (errors.length === 0) return;
      }
      await sleep(watchMs);
      const before = sources;
      sources = await readSources().catch((error: unknown) => {
        if (error instanceof Failure && error.code === exit.notReady) return before;
        throw error;
      });
    }
    throw errors[0];
  }

  abort(): void {
    this.#isEnding = true;
    for (const each of this.#searches.values()) each.abort();
  }

  #noteDeparted({ nodes }: LogSources): void {
    const { shell, request } = this.#target;
    for (const { node, placements } of nodes.filter(({ hasLeft }) => hasLeft)) {
      const meant = placements.filter((each) => this.#isMeant(each));
      printKeptLines(meant, shell, request);
      if (meant.length > 0) shell.err(`note: node ${node} has left the cluster, and its lines with it\n`);
    }
  }

  /** A node stays in although none of its placements is meant, because it may have forgotten ones too. */
  #choose({ nodes }: LogSources): readonly Source[] {
    const { only } = this.#target.request;
    return nodes.flatMap(({ node, placements, hasLeft }) => {
      if (hasLeft === true) return [];
      const meant = placements.filter((each) => this.#isMeant(each));
      return only !== undefined && meant.length === 0 ? [] : { node, placements: meant };
    });
  }

  #isMeant({ placement, placedAt, endedAt }: Source["placements"][number]): boolean {
    const { instance, only, sinceMs = 0, untilMs = Infinity } = this.#target.request;
    const isInSpan = placedAt <= untilMs && (endedAt ?? Infinity) >= sinceMs;
    return isInSpan && isOfInstance(placement, instance) && only?.includes(placement) !== false;
  }

  /** `--limit` does not count on a node that gets its first placement while the command follows. */
  #add(node: string, isLate = false): NodeSearch {
    const request = { ...this.#target.request, ...(isLate && { lines: undefined }) };
    const added = new NodeSearch({ ...this.#target, request }, node);
    this.#searches.set(node, added);
    return added;
  }

  async #openStored(node: string, failures: Map<string, Failure>): Promise<AsyncGenerator<readonly ShownLine[]>> {
    const added = this.#add(node);
    const note = (error: unknown): void => {
      if (!(error instanceof Failure)) throw error;
      failures.set(node, error);
    };
    await added.open().catch(note);
    return (async function* readStored() {
      try {
        yield* added.readStored();
      } catch (error) {
        note(error);
      }
    })();
  }

  async #followNode(followed: NodeSearch): Promise<void> {
    for (let hasReported = false; ;) {
      try {
        for await (const lines of followed.readRest()) {
          hasReported = false;
          await this.#output.print(lines);
        }
        return;
      } catch (error) {
        if (!(error instanceof Failure) || error.code !== exit.notReady) throw error;
        if (this.#isEnding) return;
        if (!hasReported) this.#target.shell.err(`${error.message}; still trying\n`);
        hasReported = true;
      }
      await sleep(watchMs);
      if (this.#isEnding) return;
    }
  }
}
