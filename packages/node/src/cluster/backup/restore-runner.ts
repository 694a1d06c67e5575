/**
 * Brings a backup's state back. It plans the changes against the current rows, and then stages the plan: it writes it to the log in parts,
 * because one entry could not hold it. Staged parts have no effect until one last entry applies them all. It knows of no server: whoever
 * runs it says how commands are submitted.
 */
import { ApplyRestore, BeginRestore, DropRestore, StageRestorePart } from "@aether/core/internal/cluster/restoration/commands";
import { createHash, randomBytes } from "node:crypto";
import { planSteps, type Chosen, type Plan, type PlannedThing } from "@aether/core/internal/cluster/backup-format/plan";
import type { WantedThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import { reject, type Command, type Reason, type Rejection } from "@aether/core/internal/kernel/command";
import type { Registry } from "@aether/core/internal/kernel/registry";
import type { World } from "@aether/core/internal/kernel/world";
import { checkAll } from "@aether/core/internal/cluster/restoration/decide";
import { partThingsMax, restorePartsMax, restoreThingsMax } from "@aether/core/internal/cluster/restoration/events";
import { PlannedWorld } from "@aether/core/internal/cluster/restoration/planned-world";
import { partId, restorations, type RestoreSource } from "@aether/core/internal/cluster/restoration/state";
import type { DesiredThing } from "@aether/core/internal/cluster/restoration/desired-thing";
import type { Consent } from "@aether/core/internal/cluster/consent/commands";

export interface CheckedPlan extends Plan {
  /** Why the rules would not let it happen as a whole; null when they would. */
  readonly refused: Rejection | null;
}

export interface RestorePlan extends CheckedPlan {
  /** SHA-256, hex, over what it would do and what it leaves alone: two plans that show the same have the same. */
  readonly digest: string;
}

/** What is sent of a thing. The leader makes its events. */
export type StagedThing = Pick<PlannedThing, "noun" | "id" | "version" | "index" | "wanted">;

/** An accepted command. Only `things` and `appliedAt` are read from its answer. */
export interface Submitted {
  /** Where it committed. */
  readonly index: number;
  readonly answer?: unknown;
}

/** Submits under a request id: the same id again is the same request. A command that is harmless to repeat may go without it. */
export type Submit = (command: Command, request: string) => Promise<Submitted | Rejection>;

export interface Restored {
  /** Id of the restoration, "" when there was nothing to change. */
  readonly restore: string;
  /** The entry from which on it counts, null when there was nothing to change. */
  readonly index: number | null;
  /** Things that changed. */
  readonly things: number;
}

export interface RestoreProgress {
  readonly restore: string;
  /** Parts that are staged. */
  readonly staged: number;
  readonly parts: number;
}

export interface RestoreRunnerOptions {
  readonly registry: Registry;
  /** Between two steps of planning. Default: waiting input and timers get their turn. */
  readonly rest?: () => Promise<void>;
  /** Whether a step has taken long enough, however few things it had. Default: never. */
  readonly due?: () => boolean;
  /** Milliseconds between two tries of a step. Default: the process's own timers. */
  readonly pause?: (ms: number) => Promise<void>;
  /** Bytes of a part as JSON, but one thing is always taken. Default: half of what an entry may have. */
  readonly partBytes?: number;
  /** Names the restoration: lower-case letters, digits and hyphens. Default: 64 random bits. */
  readonly drawId?: () => string;
  /** Whether things that are written meanwhile are restored all the same. */
  readonly overrides?: boolean;
  /** To the volumes that the restore puts at stake. Default: to none. */
  readonly consent?: Consent;
}

/** Leaves room for what the leader adds to the things, well below the size limit of an entry. */
const partBytesMax = 512 * 1024;
/** Bytes of one thing beside its desired state, in the command and in its events. */
const overheadBytes = 128;
const partsInFlight = 4;
/** Tries of a step whose outcome is unknown, or that the cluster could not take (`openReasons`). */
const triesMax = 8;
/** Tries to drop a failed restore. They are few, because staged parts have no effect and the next restore removes them. */
const dropTries = 2;
const pauseMs = 250;
/** How often a plan is made before it gives up because other restores keep being applied. */
const plansMax = 5;
/** How many things are handled between two rests. */
const stepThings = 256;
/** Rejections that do not settle a request: its outcome is unknown, or the cluster could not take it. It is worth sending again. */
const openReasons: ReadonlySet<Reason> = new Set(["ambiguous", "no_leader", "not_ready", "overloaded", "deadline"]);

/** Submits one step of a restore, with retries. `step` makes its request id, so a repeated step is not carried out twice. */
type Ask = (step: string, command: Command, tries?: number) => Promise<Submitted | Rejection>;

export class RestoreRunner {
  readonly #registry: Registry;
  readonly #rest: () => Promise<void>;
  readonly #due: () => boolean;
  readonly #pause: (ms: number) => Promise<void>;
  readonly #drawId: () => string;
  readonly #partBytes: number;
  readonly #overrideFlag: { readonly overrides?: true };
  readonly #consent: Consent;

  constructor({ registry, rest, due, pause, drawId, partBytes = partBytesMax, overrides, consent = {} }: RestoreRunnerOptions) {
    this.#consent = consent;
    this.#overrideFlag = overrides === true ? { overrides } : {};
    this.#partBytes = Math.min(partBytes, partBytesMax);
    this.#registry = registry;
    this.#rest = rest ?? (() => new Promise((resolve) => setImmediate(resolve)));
    this.#due = due ?? (() => false);
    this.#pause = pause ?? ((ms) => new Promise((resolve) => setTimeout(resolve, ms)));
    this.#drawId = drawId ?? (() => `r-${randomBytes(8).toString("hex")}`);
  }

  /** The plan with its digest, which a person's approval quotes. */
  async plan(world: World, things: readonly WantedThing[], chosen: Chosen): Promise<RestorePlan> {
    const plan = await this.planWithoutDigest(world, things, chosen);
    return { ...plan, digest: await this.digest(plan) };
  }

  /**
   * Makes the plan in steps, between which the world may change. If another restore is applied meanwhile, the plan is made again, so that it
   * never sees only a part of that one.
   */
  async planWithoutDigest(world: World, things: readonly WantedThing[], chosen: Chosen): Promise<CheckedPlan> {
    for (let tries = 1; ; tries++) {
      const before = newestApplied(world);
      const plan = await this.#planOnce(world, things, chosen);
      if (newestApplied(world) === before) return plan;
      if (tries === plansMax) return { ...plan, refused: othersRestore };
    }
  }

  /** It costs more than the plan, because every value is written as text. So it is made only for a plan that somebody reviews. */
  async digest({ things, kept }: Plan): Promise<string> {
    const hash = createHash("sha256");
    for (const [i, { noun, id, kind, fields }] of things.entries()) {
      if ((i > 0 && i % stepThings === 0) || this.#due()) await this.#rest();
      hash.update(canonicalJson({ noun, id, kind, fields }));
    }
    return hash.update(canonicalJson(kept)).digest("hex");
  }

  async #planOnce(world: World, things: readonly WantedThing[], chosen: Chosen): Promise<CheckedPlan> {
    const steps = planSteps(this.#registry, world, things, chosen, this.#due);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) await this.#rest();
    const plan = step.value;
    const after = new PlannedWorld(this.#registry, world);
    for (const [i, thing] of plan.things.entries()) {
      if ((i > 0 && i % stepThings === 0) || this.#due()) await this.#rest();
      const { noun, id, kind, events, version, index } = thing;
      after.begin({ noun, id, version, index, ...(kind === "removed" && { absent: true }) });
      for (const event of events) after.add(event);
    }
    return { ...plan, refused: checkAll(this.#registry, world, after) };
  }

  /**
   * Carries out the whole plan or nothing. A rejection means that nothing has changed, except for `ambiguous`, whose hint says how to find
   * out. The reason `stale` means that a thing has changed since the plan was made.
   */
  async run(
    plan: { readonly things: readonly StagedThing[] },
    source: RestoreSource,
    submit: Submit,
    onProgress: (progress: RestoreProgress) => void = () => undefined,
  ): Promise<Restored | Rejection> {
    if (plan.things.length === 0) return { restore: "", index: null, things: 0 };
    const parts = await this.#parts(plan.things);
    const things = plan.things.length;
    if (parts.length > restorePartsMax || things > restoreThingsMax) return tooLarge(things, parts.length);
    const restore = this.#drawId();
    const ask: Ask = (step, command, tries = triesMax) => this.#submitWithRetries(submit, command, `${restore}/${step}`, tries);
    const begun = await ask("begin", BeginRestore.of(restore, { source, things, parts: parts.length }));
    if ("rejected" in begun) return openReasons.has(begun.reason) ? notApplied(restore, begun) : begun;
    const refused = await this.#stage(restore, parts, ask, onProgress);
    if (refused !== null) {
      const dropped = await ask("drop", DropRestore.of(restore, {}), dropTries);
      const told = openReasons.has(refused.reason) ? notApplied(restore, refused) : refused;
      return "rejected" in dropped && openReasons.has(dropped.reason) ? { ...told, hint: leftStaged(restore, told) } : told;
    }
    const applied = await ask("apply", ApplyRestore.of(restore, { ...this.#overrideFlag, ...this.#consent }));
    if (!("rejected" in applied)) return { restore, index: appliedIndex(applied), things };
    return this.#settle(restore, things, applied, ask);
  }

  /** After an apply without a positive answer: tries to drop the restore, which decides for good whether it is applied. */
  async #settle(restore: string, things: number, refused: Rejection, ask: Ask): Promise<Restored | Rejection> {
    const dropped = await ask("drop", DropRestore.of(restore, {}));
    const isOpen = openReasons.has(refused.reason);
    if (!("rejected" in dropped)) return isOpen ? notApplied(restore, refused) : refused;
    if (openReasons.has(dropped.reason)) return isOpen ? unknown(restore) : { ...refused, hint: leftStaged(restore, refused) };
    // An applied restore cannot be dropped. Applying again reveals that: the first answer was lost, or went to another request.
    const again = await ask("look", ApplyRestore.of(restore, {}));
    if (!("rejected" in again)) return { restore, index: appliedIndex(again), things };
    return openReasons.has(again.reason) ? unknown(restore) : refused;
  }

  async #parts(things: readonly StagedThing[]): Promise<DesiredThing[][]> {
    const parts: DesiredThing[][] = [];
    let part: DesiredThing[] = [];
    let bytes = 0;
    for (const [i, { noun, id, version, index, wanted }] of things.entries()) {
      if ((i > 0 && i % stepThings === 0) || this.#due()) await this.#rest();
      const thing = { noun, id, version, index };
      const desired: DesiredThing = wanted === undefined ? { ...thing, absent: true } : { ...thing, wanted };
      const size = Buffer.byteLength(JSON.stringify(desired)) + overheadBytes + id.length;
      if (part.length > 0 && (bytes + size > this.#partBytes || part.length === partThingsMax)) {
        parts.push(part);
        part = [];
        bytes = 0;
      }
      part.push(desired);
      bytes += size;
    }
    return [...parts, part];
  }

  /** Stages a few parts at a time. Resolves with the first refusal, once no part is in flight; null when all are staged. */
  async #stage(
    restore: string,
    parts: readonly DesiredThing[][],
    ask: Ask,
    onProgress: (progress: RestoreProgress) => void,
  ): Promise<Rejection | null> {
    let next = 0;
    let staged = 0;
    let refused: Rejection | null = null;
    const work = async (): Promise<void> => {
      while (next < parts.length && refused === null) {
        const part = ++next;
        const things = parts[part - 1] as DesiredThing[];
        // The things come from a backup: a fault in one refuses the restore.
        const command = StageRestorePart.parse(
          StageRestorePart.unparsed(partId(restore, part), { things, ...this.#overrideFlag }),
        );
        const done = "rejected" in command ? command : await ask(`part/${part}`, command);
        if ("rejected" in done) refused ??= done;
        else onProgress({ restore, staged: ++staged, parts: parts.length });
      }
    };
    await Promise.all(Array.from({ length: Math.min(partsInFlight, parts.length) }, work));
    return refused;
  }

  /** Sends the same request again, up to `max` times in all, while its outcome is unknown or the cluster could not take it. */
  async #submitWithRetries(submit: Submit, command: Command, request: string, max: number): Promise<Submitted | Rejection> {
    for (let tries = 1; ; tries++) {
      const done = await submit(command, request);
      if (!("rejected" in done) || !openReasons.has(done.reason) || tries === max) return done;
      await this.#pause(pauseMs * tries);
    }
  }
}

/** Index of the newest restore that counts, 0 when there was none. */
function newestApplied(world: World): number {
  let newest = 0;
  for (const { row } of world.all(restorations)) newest = Math.max(newest, row.appliedAt ?? 0);
  return newest;
}

const othersRestore = reject("not_ready", "others restore faster than this can be planned", "try again when they are done");

const appliedIndex = ({ index, answer }: Submitted): number =>
  (answer as { readonly appliedAt?: number | null } | undefined)?.appliedAt ?? index;

const tooLarge = (things: number, parts: number): Rejection =>
  reject(
    "too_large",
    `a restore of ${things} things in ${parts} parts is more than one step takes`,
    "restore it in pieces, with --only",
  );

const leftStaged = (restore: string, { hint }: Rejection): string =>
  `${hint}; nothing has changed, and what restoration ${restore} has staged goes with the next one`;

const notApplied = (restore: string, { reason, message }: Rejection): Rejection =>
  reject(
    reason === "ambiguous" ? "deadline" : reason,
    `restoration ${restore} was not applied: ${message}`,
    "nothing has changed: try again",
  );

const unknown = (restore: string): Rejection =>
  reject(
    "ambiguous",
    `nobody could be asked whether restoration ${restore} is applied`,
    `its state says so: GET /v1/restorations/${restore}; or plan again, which shows what is left to do`,
  );
