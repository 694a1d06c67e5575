/**
 * The leader's side of a command: admit, decide ahead of commit, propose, and answer exactly once.
 *
 * Decisions are made against the applied rows plus the overlay: the rows that this leader's uncommitted entries will make. So commands on
 * one row need not wait for each other. A decision that appends nothing (a refusal by the rules, or "already so") is an observation of that
 * same state: it is answered only when what it was based on has committed and a quorum has confirmed this leader.
 */
import { clusters, featureLevelOf, theCluster } from "@aether/core/internal/cluster/cluster/state";
import { isRejection, reject } from "@aether/core/internal/kernel/command";
import type { Command, CommandType, Rejection } from "@aether/core/internal/kernel/command";
import { isClusterItself, type DomainEvent, type EntryPayload, type RecordedRequest } from "@aether/core/internal/kernel/event";
import { raiseEventType, rewrittenRows } from "@aether/core/internal/kernel/migration";
import type { Noun } from "@aether/core/internal/kernel/noun";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import { isRewind } from "@aether/core/internal/kernel/time-rewind";
import { byName, type World } from "@aether/core/internal/kernel/world";
import { finish, type Steps } from "@aether/core/internal/kernel/steps";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { refuseBelowFloor } from "@aether/core/internal/cluster/old-data/pause";
import { Broken, invariant } from "@aether/raft/internal/errors";
import type { Index, Role, Term } from "@aether/raft/internal/types";
import type { Answer, ConsensusPort, EventStoreOptions, Submission } from "../types.ts";
import type { AppliedState } from "./applied-state.ts";
import { nounOf } from "./applied-state.ts";
import { toRejection } from "./consensus-refusal.ts";
import { DecisionQueue } from "./decision-queue.ts";
import { EntryTooLarge, encodeEntry } from "./entry-codec.ts";
import { fingerprintCommand } from "./fingerprint.ts";
import { InFlight } from "./in-flight.ts";
import type { Pending } from "./in-flight.ts";
import { Observations } from "./observations.ts";
import { Overlay } from "./overlay.ts";
import { nextStored } from "./rows.ts";
import type { Remembered } from "./sessions.ts";
import { packValue } from "./value-codec.ts";

export interface DeciderParts {
  readonly registry: Registry;
  readonly options: EventStoreOptions;
  readonly world: World;
  /** The applied state; replaced by a restore. */
  readonly state: () => AppliedState;
}

type Done = (a: Answer) => void;

interface KnownCommand {
  readonly noun: Noun;
  readonly type: CommandType;
}

export class Decider {
  role: Role = { state: "follower", term: 0, leader: 0 };
  private port: ConsensusPort | null = null;
  private readonly parts: DeciderParts;
  private readonly commands = new Map<string, KnownCommand>();
  private readonly overlay: Overlay;
  private readonly flight: InFlight;
  private readonly observations: Observations;
  private readonly queue: DecisionQueue;
  /** `at` of the last own entry in flight. */
  private at = 0;
  /** Index of the entry in flight whose events expand to further events (`Noun.expand`), 0 when there is none. */
  private expanding: Index = 0;
  private hasReachedFloor = false;
  private readonly level = (): number => (this.parts.options.featureLevel ?? featureLevelOf)(this.overlay);

  constructor(parts: DeciderParts) {
    this.parts = parts;
    this.overlay = new Overlay(parts.world, parts.registry.nouns);
    this.flight = new InFlight(() => this.role.leader);
    this.observations = new Observations(
      () => this.role.leader,
      () => parts.state().applied.index,
    );
    this.queue = new DecisionQueue(parts.options);
    for (const noun of parts.registry.nouns) for (const type of noun.commands) this.commands.set(type.type, { noun, type });
  }

  attach(port: ConsensusPort): void {
    this.port = port;
    this.observations.attach(port);
  }

  /** Callers waiting for an answer. */
  get inFlight(): number {
    return this.flight.callers + this.observations.callers + this.queue.length;
  }

  submit(s: Submission, done: Done): void {
    const known = this.commands.get(s.command.type);
    const refusal = this.admit(s, known);
    if (refusal !== null || known === undefined) {
      done(this.refused(refusal ?? unknownCommand(s.command)));
      return;
    }
    const steps = this.decide(s, known, done);
    if (this.queue.length === 0 && known.type.decideInSteps === undefined) return finish(steps);
    this.queue.add({ command: s.command.type, actor: s.actor, steps, refuse: (rejection) => done(this.refused(rejection)) });
  }

  /** Called for each applied entry, in order, after the rows changed. The callers it settles are told by the batch's end. */
  applied(index: Index, term: Term): void {
    // Entries of a later leader may be applied before `onRole` reports that leadership is lost.
    if (this.role.state === "leader" && term > this.role.term) this.depose();
    const own = this.flight.take(index, term);
    if (own === null) return;
    if (index === this.expanding) this.expanding = 0;
    for (const event of own.events) this.overlay.settle(nounOf(this.parts.registry, event).name, event.id, index);
    const version = this.parts.world.get(byName(own.noun), own.id)?.version ?? 0;
    if (own.current && version !== own.version) throw new Broken(`what was decided ahead of commit is what entry ${index} made`);
  }

  /** Tells every caller whose outcome is known by now. */
  settle(): void {
    this.flight.notify();
    this.observations.settle();
    this.queue.refuseCancelled(deposed);
  }

  onRole(role: Role): void {
    const before = this.role;
    this.role = role;
    if (before.state !== "leader" || (role.state === "leader" && role.term === before.term)) return;
    this.depose();
    this.settle();
  }

  onDropped(runs: readonly { readonly first: Index; readonly last: Index; readonly term: Term }[]): void {
    if (runs.some((run) => this.flight.holds(run.first, run.last, run.term))) this.depose();
    for (const run of runs) this.flight.drop(run.first, run.last, run.term);
    this.settle();
  }

  /** Callers whose entries' fate did not become known since leadership was lost are told that it is unknown. */
  giveUp(): void {
    this.flight.dropAll();
    this.settle();
  }

  /** The state was replaced, or the store closes: no caller may stay behind. */
  abandon(): void {
    this.depose();
    this.giveUp();
  }

  private depose(): void {
    this.overlay.clear();
    this.at = 0;
    this.expanding = 0;
    this.flight.orphan();
    this.observations.fail(deposed);
    this.queue.cancel();
  }

  /** Refuses what can be refused without the rules: an unknown or forbidden command, a member that cannot decide now, or a malformed id. */
  private admit(s: Submission, known: KnownCommand | undefined): Rejection | null {
    if (known === undefined) return unknownCommand(s.command);
    const { command, actor } = s;
    const isBeyondTenant = known.type.tenants === undefined && tenantOf(actor) !== undefined;
    if (isBeyondTenant || !known.type.roles.includes(actor.role)) {
      const who = known.type.roles.join(" or ") + (isBeyondTenant ? " of the whole cluster" : "");
      const denied = reject("forbidden", `${actor.role} ${actor.name} may not issue ${command.type}`, `it takes the role ${who}`);
      this.parts.options.onDenied?.(s, denied);
      return denied;
    }
    if (this.port === null) return reject("not_ready", "this member has not joined consensus yet", "try again shortly");
    if (this.role.state !== "leader") {
      const hint = this.role.leader === 0 ? "wait for an election and try again" : `ask member ${this.role.leader}`;
      return reject("no_leader", "this member does not lead", hint);
    }
    // an applied entry of the own term proves that every earlier entry is applied too: the term's first is the leader's no-op
    if (this.parts.state().applied.term !== this.role.term) {
      return reject("not_ready", "the new leader has not applied all earlier entries yet", "try again shortly");
    }
    const paused = this.isBelowFloor() ? refuseBelowFloor(command.type) : null;
    if (paused !== null) return paused;
    if (this.inFlight >= this.parts.options.maxInFlight) {
      return reject("overloaded", `${this.inFlight} commands are in flight, which is the limit`, "slow down and try again");
    }
    if (command.id.includes("\0")) return reject("invalid", "an id may not hold a NUL character", "choose another id");
    if (s.request !== null && s.request.client.length + s.request.id.length > requestCharsMax) {
      return reject(
        "invalid",
        `client and request id have more than ${requestCharsMax} characters together`,
        "choose a shorter id",
      );
    }
    // half of a surrogate pair has no bytes of its own, so that two such ids could be taken for one
    if (s.request !== null && !(s.request.client.isWellFormed() && s.request.id.isWellFormed())) {
      return reject("invalid", "client and request id must be well-formed text", "choose another request id");
    }
    return null;
  }

  /** The level only rises, so the cluster's row is not read again once it has reached the floor. */
  private isBelowFloor(): boolean {
    if (this.hasReachedFloor || this.parts.registry.noun(clusters.name) === undefined) return false;
    const level = theCluster(this.parts.world)?.row.featureLevel;
    this.hasReachedFloor = level !== undefined && !isBelowFloor(level);
    return isBelowFloor(level);
  }

  /** True when the request was answered from memory or attached to its first submission. */
  private answered(s: Submission, fingerprint: string, done: Done): boolean {
    const request = s.request;
    if (request === null) return false;
    const first = this.flight.find(request);
    const remembered = first === undefined ? this.parts.state().sessions.find(request.client, request.id) : undefined;
    const known = first?.fingerprint ?? remembered?.fingerprint;
    if (known === undefined) return false;
    if (known !== fingerprint) {
      const message = `request id ${request.id} of ${request.client} was used for another command before`;
      done(this.refused(reject("request_reused", message, "use a fresh id for each command")));
    } else if (first !== undefined) this.flight.join(first, done);
    else done(replay(remembered as Remembered));
    return true;
  }

  private *decide(s: Submission, { noun, type }: KnownCommand, done: Done): Steps<void> {
    const fingerprint = s.request === null ? "" : fingerprintCommand(s.command);
    if (s.request !== null && this.answered(s, fingerprint, done)) return;
    // The overlay lacks the rows that an expanding entry will make, so nothing can be decided until that entry is applied.
    if (this.expanding > 0) {
      done(this.refused(expandingNow));
      return;
    }
    const { command, actor } = s;
    const version = this.overlay.get(noun.name, command.id)?.version ?? 0;
    const stale = staleness(command, noun.name, version);
    if (stale !== null) {
      this.observe(this.refused(stale), done);
      return;
    }
    const clock = this.parts.options.now();
    const at = Math.max(clock, this.at, this.parts.state().at);
    const bits = this.parts.options.drawBits();
    const unseal = this.parts.options.unsealFor?.(this.overlay, { actor, at, clock, bits });
    const context = { actor, at, clock, bits, unseal };
    const steps = type.decideInSteps?.(this.overlay, command, context);
    const decision = steps === undefined ? type.decide(this.overlay, command, context) : yield* steps;
    if (isRejection(decision)) {
      if (decision.gate !== undefined) this.parts.options.onDenied?.(s, decision);
      this.observe(this.refused(decision), done);
      return;
    }
    const answer = decision.answer === undefined ? {} : { answer: decision.answer };
    if (decision.events.length === 0) {
      const index = Math.max(this.parts.state().applied.index, this.flight.lastIndex);
      this.observe({ ok: true, index, version, changed: false, replayed: false, ...answer }, done);
      return;
    }
    const { events } = decision;
    const tooNew = this.tooNew(events);
    if (tooNew !== null) {
      this.observe(this.refused(tooNew), done);
      return;
    }
    const entryAt = events.find(isRewind)?.to ?? at;
    this.propose(s, noun, { at: entryAt, cause: type.type, fingerprint, events, answer: decision.answer }, done);
  }

  private propose(
    s: Submission,
    noun: Noun,
    made: { at: number; cause: string; fingerprint: string; events: readonly DomainEvent[]; answer: unknown },
    done: Done,
  ): void {
    const { command, actor } = s;
    const version = this.versionAfter(noun.name, command.id, made.events, { at: made.at, actor });
    const request: RecordedRequest | null =
      s.request === null
        ? null
        : { client: s.request.client, id: s.request.id, fingerprint: made.fingerprint, version, answer: made.answer };
    const payload: EntryPayload = { at: made.at, actor, cause: made.cause, request, events: made.events };
    const small = made.answer === undefined || packValue(made.answer).length <= answerBytesMax;
    if (!small) throw new Broken(`the answer of ${command.type} has at most ${answerBytesMax} bytes`);
    let bytes: Uint8Array;
    try {
      bytes = encodeEntry(payload);
    } catch (error) {
      if (!(error instanceof EntryTooLarge)) throw error;
      done(this.refused(reject("too_large", `${command.type} makes an ${error.message}`, "make it smaller or split it")));
      return;
    }
    if (this.flight.bytes + bytes.length > clientBytesMax && !isClusterItself(actor)) {
      done(this.refused(toRejection("uncommittedQuota")));
      return;
    }
    const expands = made.events.some((event) => this.expandsToOthers(event));
    const outcome = (this.port as ConsensusPort).propose([bytes]);
    if (!outcome.ok) {
      done({ ok: false, rejection: toRejection(outcome.why), leader: outcome.leader });
      return;
    }
    invariant(outcome.term === this.role.term, "consensus tells of a new term before it takes entries in it");
    this.at = made.at;
    if (expands) this.expanding = outcome.first;
    this.putInOverlay(made.events, { index: outcome.first, at: made.at, actor });
    const pending: Pending = {
      index: outcome.first,
      term: outcome.term,
      bytes: bytes.length,
      noun: noun.name,
      id: command.id,
      version,
      fingerprint: made.fingerprint,
      request: s.request,
      events: made.events,
      answer: made.answer,
      callers: [done],
      current: true,
    };
    this.flight.add(pending);
  }

  /** Whether the event changes other rows than its own, as a restore, a rewind and a migration do. */
  private expandsToOthers(event: DomainEvent): boolean {
    if (isRewind(event)) return true;
    const { registry } = this.parts;
    const { expand } = nounOf(registry, event);
    if (expand === undefined && event.type !== raiseEventType) return false;
    const [first] = expand?.(event, this.overlay) ?? rewrittenRows(event, this.overlay, registry);
    return first !== undefined;
  }

  /** The version that the command's own thing will have after these events; 0 if it will not exist. The overlay is not changed. */
  private versionAfter(
    noun: string,
    id: string,
    events: readonly DomainEvent[],
    context: { at: number; actor: Submission["actor"] },
  ): number {
    let stored = this.overlay.get(noun, id);
    for (const event of events) {
      const about = nounOf(this.parts.registry, event);
      if (about.name === noun && event.id === id) stored = nextStored(about, stored, event, { ...context, index: 0 });
    }
    return stored?.version ?? 0;
  }

  /** Applies the events of a proposed entry to the overlay, so that the next command is decided on their result. */
  private putInOverlay(events: readonly DomainEvent[], context: { index: Index; at: number; actor: Submission["actor"] }): void {
    for (const event of events) {
      const about = nounOf(this.parts.registry, event);
      this.overlay.put(
        about.name,
        event.id,
        nextStored(about, this.overlay.get(about.name, event.id), event, context),
        context.index,
      );
    }
  }

  /** Holds back an answer that appends nothing, until the entries now in flight are applied and a quorum has confirmed this leader. */
  private observe(answer: Answer, done: Done): void {
    this.observations.add(answer, this.flight.lastIndex, done);
  }

  /** A refusal if one of the events needs a higher feature level than the cluster has, since some member may be unable to read it. */
  private tooNew(events: readonly DomainEvent[]): Rejection | null {
    for (const event of events) {
      const type = this.parts.registry.event(event.type);
      if (type?.v !== event.v) throw new Broken(`${event.type} v${event.v} is decided in its registered version`);
      // no cluster is below the first level, so most events need no look at the cluster's row
      if (type.level <= firstFeatureLevel) continue;
      const level = this.level();
      if (type.level > level) {
        const hint = "once every member runs the new version: aether cluster upgrade --finalize";
        return reject("feature_level", `${event.type} needs feature level ${type.level}, the cluster is at ${level}`, hint);
      }
    }
    return null;
  }

  private refused(rejection: Rejection): Answer {
    return { ok: false, rejection, leader: this.role.leader };
  }
}

/** Every member remembers client, request id and answer of a great many requests: they have to stay small. */
const requestCharsMax = 512;
const answerBytesMax = 4 * 1024;

/** Consensus takes 64 MiB of entries that are not applied yet. Clients leave a quarter of that for fences and receipts. */
const clientBytesMax = 48 * 1024 * 1024;

const deposed = reject(
  "no_leader",
  "leadership moved before the command could be answered; it had no effect",
  "ask the new leader",
);

const expandingNow = reject(
  "not_ready",
  "a restore or a migration is being applied, and nothing else is decided until it is",
  "try again shortly",
);

const unknownCommand = (c: Command): Rejection =>
  reject("invalid", `there is no command ${c.type}`, "see the API document for the commands there are");

function staleness(command: Command, noun: string, version: number): Rejection | null {
  if (command.ifVersion === undefined || command.ifVersion === version) return null;
  const now = version === 0 ? "does not exist" : `is at version ${version}`;
  return reject("stale", `${noun}/${command.id} ${now}, not at version ${command.ifVersion}`, "read it again and decide again");
}

const replay = (r: Remembered): Answer => ({
  ok: true,
  index: r.index,
  version: r.version,
  changed: true,
  replayed: true,
  ...(r.answer === undefined ? {} : { answer: r.answer }),
});

const firstFeatureLevel = 1;
