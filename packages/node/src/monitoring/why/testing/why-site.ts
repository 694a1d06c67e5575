/** The site of the deployments' tests, with a log that `aether why` can read. */
import type { Command } from "@aether/core/internal/kernel/command";
import type { DomainEvent, Identity, RecordedEntry } from "@aether/core/internal/kernel/event";
import type { Question } from "@aether/core/internal/monitoring/why/explain";
import type { Why } from "@aether/core/internal/monitoring/why/shapes";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { AccessClosed, AccessOpened } from "@aether/core/internal/workloads/exec/events";
import { opened } from "@aether/core/internal/workloads/exec/testing/samples";
import { PlacementLinesKept } from "@aether/core/internal/workloads/placement/events";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { SecretSet } from "@aether/core/internal/workloads/secret/events";
import { Site } from "../../../delivery/deployments/testing/site.ts";
import { answerWhy } from "../answer-why.ts";
import type { LogSource } from "../read-back.ts";

export const exited = (code: number, restarts = 1): Partial<PlacementReport> => ({
  phase: "restarting",
  restarts,
  exit: { code, signal: null, oom: false },
  message: `exited with code ${code}; it restarts after 1 s`,
});

export const unready = (why: string): Partial<PlacementReport> => ({
  health: "unhealthy",
  message: `its readiness check failed: ${why}`,
});

export class WhySite extends Site {
  // The constructors above this one write entries already, before fields of this class would be set.
  declare log: Map<number, RecordedEntry> | undefined;
  declare actor: Identity | undefined;
  /** The entries before it are compacted. */
  first = 1;
  /** How many pages of the log have been read. */
  pages = 0;
  trafficOf: Question["trafficOf"] = () => undefined;
  countsOf: Question["countsOf"];
  /** What the nodes report of these workloads from now on. */
  readonly failing = new Map<string, Partial<PlacementReport>>();

  constructor() {
    super();
    const apply = this.world.apply.bind(this.world);
    // Rows keep who has acted, too.
    this.world.apply = (events, context) => apply(events, { ...context, actor: this.actor ?? operator });
    this.requestsPerS = 0;
    this.reportOf = ({ row }) => this.failing.get(row.workload) ?? {};
  }

  override try(input: Command, actor: Identity = operator) {
    this.actor = actor;
    const answer = super.try(input, actor);
    this.actor = undefined;
    return answer;
  }

  override apply(events: readonly DomainEvent[]): void {
    this.log ??= new Map();
    recordEntry(this.log, this, events, this.actor ?? operator);
    super.apply(events);
  }

  /** The workload's instances report this, once for each of `reports`, and go on with the last. */
  async fail(workload: string, ...reports: readonly Partial<PlacementReport>[]): Promise<void> {
    for (const report of reports) {
      this.failing.set(workload, report);
      await this.pass();
    }
  }

  keepLines(workload: string, ...lines: readonly string[]): void {
    const live = this.world.by(placements, "workload", workload).filter(({ row }) => row.ended === null);
    this.apply(live.map(({ id }) => PlacementLinesKept.of(id, { lines })));
  }

  /** The id of the placement that runs the workload's first instance. */
  firstInstanceOf(workload: string): string {
    return this.world.by(placements, "workload", workload).find(({ row }) => row.slot === "0" && row.ended === null)?.id ?? "";
  }

  /** A command that ends at once. */
  exec(workload: string, target: string, placement = this.firstInstanceOf(workload)): void {
    const session = String(this.world.index).padStart(12, "0");
    this.apply([AccessOpened.of(workload, { ...opened, kind: "exec", target, placement, session })]);
    this.apply([AccessClosed.of(workload, { by: opened.by, code: 0, session })]);
  }

  setSecret(path: string): void {
    this.apply([SecretSet.of(path, { sealed: { keyId: "0".repeat(16), data: String(this.world.index).padEnd(40, "S") } })]);
  }

  get source(): LogSource {
    const source = logSourceOf(this.world, this.log, this.first);
    return {
      ...source,
      entries: (...range) => {
        this.pages++;
        return source.entries(...range);
      },
    };
  }

  /** Throws the refusal's reason and message. */
  async ask(thing: string, caller: Identity = operator): Promise<Why> {
    const { trafficOf, countsOf } = this;
    const answer = await answerWhy(this.source, { thing, caller, now: this.clock.now(), trafficOf, countsOf });
    if ("rejected" in answer) throw new Error(`${answer.reason}: ${answer.message}`);
    return answer;
  }

  /** The chain, and the command or the word at its end. */
  async chain(thing: string, caller?: Identity): Promise<string> {
    const { chain, cause, undo } = await this.ask(thing, caller);
    const lines = chain.map(({ relation, text }) => (relation === "symptom" ? text : `${relation} ${text}`));
    return [...lines, undo === null ? `(${cause})` : `undo: ${undo.replace(/--at-index \d+/, "--at-index N")}`].join("\n");
  }
}

/** Call it before the site applies the events. */
export function recordEntry(log: Map<number, RecordedEntry>, site: Site, events: readonly DomainEvent[], actor: Identity): void {
  const index = site.world.index + 1;
  log.set(index, { index, term: 1, kind: "events", at: site.clock.now(), actor, cause: "", events });
}

export function logSourceOf(world: Site["world"], log: ReadonlyMap<number, RecordedEntry> | undefined, first = 1): LogSource {
  const entryAt = (index: number): RecordedEntry =>
    log?.get(index) ?? { index, term: 1, kind: "noop", at: 0, actor: operator, cause: "", events: [] };
  return {
    world,
    applied: world.index,
    stats: () => ({ first, historyFirst: first, rows: 0, inFlight: 0, sessions: 0, flushed: 0 }),
    entries: async (from, limit) => {
      if (from < first) return { compacted: true, first };
      const entries = Array.from({ length: Math.min(limit, world.index - from + 1) }, (_, at) => entryAt(from + at));
      return { entries, next: from + entries.length, first, applied: world.index };
    },
  };
}
