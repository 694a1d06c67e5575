/** A world with an evaluator whose commands are decided at once, and time that a test moves. */
import { defaultProfile, type Profile } from "../../../kernel/labels.ts";
import { AgentAdmitted, AgentJoined, AgentLost, AgentReturned } from "../../../cluster/agent/events.ts";
import { SetAlertRule } from "../../alert-rule/commands.ts";
import type { RuleSettings } from "../../alert-rule/events.ts";
import { collectConditions } from "../../alert-rule/rules.ts";
import { alertExpiry } from "../../alert/decide.ts";
import { showFiring } from "../../alert/show.ts";
import type { Command, Decision } from "../../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../../kernel/event.ts";
import type { World } from "../../../kernel/world.ts";
import { registry } from "../../../registry.ts";
import { measureNames, roundMs, type Measures } from "../../telemetry/measures.ts";
import { memberOf, operator, readyCluster } from "../../../testing/rules-bench.ts";
import { AlertEvaluator } from "../evaluator.ts";

const unknown = Object.fromEntries(measureNames.map((name) => [name, null])) as Measures;
export const minutes = (count: number): number => count * 60_000;

export class AlertBench {
  readonly world = readyCluster(3).world;
  /** Cluster time; the evaluator's monotonic time is `now - stepped`. */
  now = Date.parse("2026-11-21T12:00:00Z");
  stepped = 0;
  /** The entries that the evaluator has written. */
  readonly written: (readonly DomainEvent[])[] = [];
  /** How often the evaluator has read a row by its id. */
  reads = 0;
  evaluator = this.#newEvaluator();
  #changed = new Set<string>();
  #sweep = true;

  /** As after a restart of all members. */
  forget(): void {
    this.evaluator = this.#newEvaluator();
    this.#sweep = true;
  }

  apply(...events: readonly DomainEvent[]): void {
    this.#apply(events, operator);
  }

  /** Gives the refusal of the parser too. */
  try(input: Command, actor = operator): Decision {
    const rule = registry.command(input.type)!;
    const command = rule.parse(input);
    if ("rejected" in command) return command as Decision;
    const decision = rule.decide(this.world, command, { actor, at: this.now, bits: "0".repeat(32) });
    if ("events" in decision) this.#apply(decision.events, actor);
    return decision;
  }

  do(command: Command, actor = operator): readonly DomainEvent[] {
    const decision = this.try(command, actor);
    if ("rejected" in decision) throw new Error(decision.message);
    return decision.events;
  }

  rule(name: string, settings: RuleSettings): void {
    this.do(SetAlertRule.of(name, { settings }));
  }

  join(names: readonly string[], profile: Partial<Profile> = {}): void {
    const joined = {
      key: "ab".repeat(32),
      token: "ab".repeat(6),
      address: "192.0.2.1",
      profile: { ...defaultProfile, ...profile },
    };
    this.apply(...names.flatMap((name) => [AgentJoined.of(name, joined), AgentAdmitted.of(name, {})]));
  }

  lose(...names: readonly string[]): void {
    this.apply(...names.map((name) => AgentLost.of(name, {})));
  }

  bringBack(...names: readonly string[]): void {
    this.apply(...names.map((name) => AgentReturned.of(name, {})));
  }

  /** Passes as the controller makes them, until nothing is due now. */
  pass(): void {
    const now = this.now - this.stepped;
    const due = this.world.due(this.now);
    for (const command of alertExpiry.reconcile(this.world, { changed: new Set(), sweep: false, due }, this.now))
      this.do(command, memberOf("n1"));
    for (let passes = 0; passes === 0 || this.#changed.size > 0 || this.evaluator.dueAt(true) <= now; passes++) {
      if (passes > 100) throw new Error("the judge does not come to rest");
      this.evaluator.notice({ changed: this.#changed, sweep: this.#sweep }, now, this.now);
      this.#changed = new Set();
      this.#sweep = false;
      for (const command of this.evaluator.commands(now)) this.written.push(this.do(command, memberOf("n1")));
    }
  }

  /** With a round of these samples every 10 s; without them no round comes. */
  wait(ms: number, measured?: Readonly<Record<string, Partial<Measures>>>, complete = true): void {
    const samples = new Map(
      Object.entries(measured ?? {}).map(([name, some]) => [name, { name, ageMs: 0, measures: { ...unknown, ...some } }]),
    );
    this.pass();
    for (const until = this.now + ms; this.now < until; this.pass()) {
      this.now += Math.min(roundMs, until - this.now);
      if (measured !== undefined) this.evaluator.takeRound({ at: this.now, samples, complete }, this.now - this.stepped);
    }
  }

  /** "cpu:a1 warning". */
  get firing(): readonly string[] {
    return showFiring(this.world).map(({ id, severity }) => `${id} ${severity}`);
  }

  #apply(events: readonly DomainEvent[], actor: Identity): void {
    if (events.length > 0) this.world.apply(events, { actor, at: this.now });
    for (const { type, id } of events) this.#changed.add(`${registry.nounOf(type)?.name}/${id}`);
  }

  #newEvaluator(): AlertEvaluator {
    const counting: World = { ...this.world, get: (table, id) => (this.reads++, this.world.get(table, id)) };
    return new AlertEvaluator(counting, collectConditions(registry.nouns));
  }
}
