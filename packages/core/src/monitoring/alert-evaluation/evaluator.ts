/**
 * Evaluates all rules (docs/internals/monitoring.md). Every member runs one, so a new leader knows how long things have been wrong; only the
 * leader's commands are submitted. `now` is monotonic, `clusterNow` is cluster time.
 */
import { agents, agentLifecycle } from "../../cluster/agent/state.ts";
import { clusters } from "../../cluster/cluster/state.ts";
import { alertId, ruleOf, subjectOf } from "../../kernel/alert-id.ts";
import { JudgeAlerts } from "../alert/commands.ts";
import { alerts, firingAlerts, silences } from "../alert/state.ts";
import type { MemberFaults } from "../alert-rule/member-faults.ts";
import { alertRuleTable, listRules, type Conditions, type Rule } from "../alert-rule/rules.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { Command } from "../../kernel/command.ts";
import type { Wakeup } from "../../kernel/controller.ts";
import { ChangeFeed } from "../../kernel/subscriptions/change-feed.ts";
import type { World } from "../../kernel/world.ts";
import { members } from "../../cluster/member/state.ts";
import { poolOf, pools } from "../../workloads/pool/state.ts";
import { isTrafficMeasure, type SampleRound } from "../telemetry/measures.ts";
import type { Shares } from "../threshold/events.ts";
import { scopesOf } from "../threshold/scope.ts";
import { scopedThresholds, sharesByScope } from "../threshold/state.ts";
import { ConditionEvaluator } from "./condition-evaluator.ts";
import { SampleEvaluator } from "./sample-evaluator.ts";
import type { RuleEvaluator } from "./rule-evaluator.ts";
import { TrafficEvaluator, type TrafficRound } from "./traffic-evaluator.ts";

export class AlertEvaluator {
  readonly #world: World;
  readonly #conditions: Conditions;
  readonly #activeAgents = new Map<string, { readonly scopes: readonly string[]; readonly isReachable: boolean }>();
  readonly #feed: ChangeFeed;
  readonly #reports = new Map<string, MemberFaults>();
  #evaluators = new Map<string, RuleEvaluator>();
  /** The thresholds that are set for a scope, which is a group of nodes or one node. */
  #byScope: ReadonlyMap<string, Shares> = new Map();
  /** Alerts may fire whose rule is off or gone. */
  #mayHaveOrphans = false;

  constructor(world: World, conditions: Conditions) {
    this.#world = world;
    this.#conditions = conditions;
    this.#feed = new ChangeFeed(world);
    // Conditions give their subjects' tables by name, which does not tell the feed what is routine there.
    for (const table of [agents, clusters]) this.#feed.of(table);
  }

  /** Takes in the rows that changed. With `sweep`, all rows count as changed. The first call must be a sweep. */
  notice(
    { changed, sweep, isAudit = false }: Pick<Wakeup, "changed" | "sweep" | "isAudit">,
    now: number,
    clusterNow: number,
  ): void {
    if (sweep && !isAudit) this.#feed.reload();
    const things = new Array<readonly [noun: string, id: string]>();
    for (const thing of changed) {
      const slash = thing.indexOf("/");
      if (this.#feed.publish(thing)?.isRoutine !== true) things.push([thing.slice(0, slash), thing.slice(slash + 1)]);
    }
    const hasChanged = (table: { readonly name: string }): boolean => sweep || things.some(([noun]) => noun === table.name);
    const idsOf = (table: { readonly name: string }) => things.flatMap(([noun, id]) => (noun === table.name ? id : []));
    if (hasChanged(alertRuleTable)) this.#readRules(now);
    if (hasChanged(scopedThresholds)) this.#byScope = sharesByScope(this.#world);
    this.#readAgents(
      hasChanged(pools) ? [...this.#activeAgents.keys(), ...Array.from(this.#world.all(agents), ({ id }) => id)] : idsOf(agents),
    );
    const rulesWithChangedAlerts = new Set(idsOf(alerts).map(ruleOf));
    this.#mayHaveOrphans ||= [...rulesWithChangedAlerts].some((rule) => !this.#evaluators.has(rule));
    const haveSilencesChanged = hasChanged(silences);
    for (const [name, evaluator] of this.#evaluators) {
      if (haveSilencesChanged || rulesWithChangedAlerts.has(name)) evaluator.readAlerts(now);
      if (!(evaluator instanceof ConditionEvaluator)) continue;
      if (isAudit) evaluator.audit(now);
      else if (sweep) evaluator.sweep(now);
      if (rulesWithChangedAlerts.has(name)) evaluator.checkFiring(now);
      evaluator.check(now, clusterNow);
    }
  }

  /** The ids of the alerts whose verdict only a periodic sweep has changed, since the last call. */
  takeMissed(): readonly string[] {
    return [...this.#evaluators].flatMap(([rule, evaluator]) =>
      evaluator instanceof ConditionEvaluator ? evaluator.takeMissed().map((subject) => alertId(rule, subject)) : [],
    );
  }

  /** Takes a round of telemetry: the newest sample of each node. */
  takeRound(round: SampleRound, now: number): void {
    for (const evaluator of this.#evaluators.values())
      if (evaluator instanceof SampleEvaluator) evaluator.take(round, this.#byScope, now);
  }

  takeTraffic(round: TrafficRound, now: number, clusterNow: number): void {
    for (const evaluator of this.#evaluators.values())
      if (evaluator instanceof TrafficEvaluator) evaluator.take(round, now, clusterNow);
  }

  /** Takes the faults that the reachable members report of themselves. Returns whether any report has changed. */
  takeReports(reports: ReadonlyMap<string, MemberFaults>, now: number): boolean {
    const names = [...new Set([...this.#reports.keys(), ...reports.keys()])].filter(
      (name) => !isSameJson(this.#reports.get(name), reports.get(name)),
    );
    this.#reports.clear();
    for (const [name, faults] of reports) this.#reports.set(name, faults);
    for (const evaluator of this.#evaluators.values())
      if (evaluator instanceof ConditionEvaluator && evaluator.noun === members.name)
        for (const name of names) evaluator.reportChanged(name, now);
    return names.length > 0;
  }

  /** What the leader should write, one command for each rule at most. They are given again until the rows show them. */
  commands(now: number): readonly Command[] {
    const commands = [...this.#evaluators.values()].flatMap((evaluator) => {
      const command = evaluator.dueAt <= now ? evaluator.review(now) : null;
      // It stays due, so the command is given again if it is lost.
      if (command !== null) evaluator.dueAt = now;
      return command ?? [];
    });
    return [...commands, ...this.#orphans()];
  }

  /** When the next pass is needed, if nothing changes. */
  dueAt(isLeading: boolean): number {
    const times = [...this.#evaluators.values()].flatMap((evaluator) => [
      isLeading ? evaluator.dueAt : Infinity,
      evaluator instanceof ConditionEvaluator ? evaluator.checkAt : Infinity,
    ]);
    return Math.min(...times);
  }

  #readRules(now: number): void {
    const rules = listRules(this.#world, this.#conditions).filter(({ enabled }) => enabled);
    const before = this.#evaluators;
    this.#evaluators = new Map(
      rules.flatMap((rule) => {
        const known = this.#evaluators.get(rule.name);
        const evaluator = known !== undefined && isSameJson(known.rule, rule) ? known : this.#createEvaluator(rule, now);
        return evaluator === null ? [] : [[rule.name, evaluator]];
      }),
    );
    for (const [name, evaluator] of before)
      if (evaluator instanceof ConditionEvaluator && evaluator !== this.#evaluators.get(name)) evaluator.stop();
    this.#mayHaveOrphans = true;
  }

  #createEvaluator(rule: Rule, now: number): RuleEvaluator | null {
    if (isTrafficMeasure(rule.measure)) return new TrafficEvaluator(rule, this.#world, now);
    if (rule.kind !== "condition") return new SampleEvaluator(rule, this.#world, now, this.#activeAgents);
    const condition = this.#conditions.get(rule.condition ?? "");
    if (condition === undefined) return null;
    const evaluator = new ConditionEvaluator(rule, this.#world, now, condition, this.#reports, this.#feed);
    evaluator.sweep(now);
    return evaluator;
  }

  #readAgents(names: readonly string[]): void {
    const sampling = [...this.#evaluators.values()].filter((evaluator) => evaluator instanceof SampleEvaluator);
    for (const name of new Set(names)) {
      const row = this.#world.get(agents, name)?.row;
      if (row === undefined || agentLifecycle(row) !== "active") this.#activeAgents.delete(name);
      else {
        const scopes = scopesOf({ ...row.profile, name, pool: poolOf(this.#world, row.profile) });
        this.#activeAgents.set(name, { scopes, isReachable: row.contact === "reachable" });
      }
      for (const evaluator of sampling) evaluator.changed(name);
    }
  }

  /** Commands that resolve the alerts whose rule is off or gone. */
  #orphans(): readonly Command[] {
    const orphans = this.#mayHaveOrphans ? firingAlerts(this.#world).filter(({ id }) => !this.#evaluators.has(ruleOf(id))) : [];
    this.#mayHaveOrphans = orphans.length > 0;
    return Array.from(
      Map.groupBy(orphans, ({ id }) => ruleOf(id)),
      ([rule, all]) =>
        JudgeAlerts.of(rule, { noun: "", firing: [], resolved: all.map(({ id }) => ({ subject: subjectOf(id), why: "rule" })) }),
    );
  }
}
