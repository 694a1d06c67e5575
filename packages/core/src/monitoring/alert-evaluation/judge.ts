/**
 * Judges all rules (docs/internals/monitoring/alerts.md). Every member runs one, so a new leader knows how long things have been wrong; only the
 * leader's commands are submitted. `now` is monotonic, `clusterNow` is cluster time.
 */
import { agents, standingOf } from "../../cluster/agent/state.ts";
import { JudgeAlerts } from "../alert/commands.ts";
import { ruleOf, subjectOf } from "../alert/names.ts";
import { alerts, firingAlerts, silences } from "../alert/state.ts";
import type { MemberFaults } from "../alert-rule/member-faults.ts";
import { alertRuleTable, rulesOf, type Conditions, type Rule } from "../alert-rule/rules.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { Command } from "../../kernel/command.ts";
import type { Wakeup } from "../../kernel/controller.ts";
import type { World } from "../../kernel/world.ts";
import { members } from "../../cluster/member/state.ts";
import { poolOf, pools } from "../../workloads/pool/state.ts";
import type { SampleRound } from "../telemetry/measures.ts";
import type { Shares } from "../threshold/events.ts";
import { scopesOf } from "../threshold/scope.ts";
import { scopedThresholds, sharesByScope } from "../threshold/state.ts";
import { ConditionJudge, subjectNouns } from "./condition-judge.ts";
import { SampleJudge } from "./sample-judge.ts";

/** The nouns whose changes it needs. Settings are not among them: each round reads the thresholds. */
export function judgedNouns(conditions: Conditions): readonly string[] {
  const ofConditions = [...conditions.values()].flatMap((one) => [
    ...subjectNouns(one),
    ...Object.keys(("check" in one && one.wokenBy) || {}),
  ]);
  return [
    ...new Set([
      alerts.name,
      silences.name,
      alertRuleTable.name,
      scopedThresholds.name,
      agents.name,
      pools.name,
      ...ofConditions,
    ]),
  ];
}

export class Judge {
  readonly #world: World;
  readonly #conditions: Conditions;
  readonly #fleet = new Map<string, { readonly scopes: readonly string[]; readonly isReachable: boolean }>();
  readonly #reports = new Map<string, MemberFaults>();
  #judges = new Map<string, ConditionJudge | SampleJudge>();
  #byScope: ReadonlyMap<string, Shares> = new Map();
  /** Alerts may fire whose rule is off or gone. */
  #mayHaveOrphans = false;

  constructor(world: World, conditions: Conditions) {
    [this.#world, this.#conditions] = [world, conditions];
  }

  /** Takes in the rows that changed. The first call must be a sweep. */
  notice({ changed, sweep }: Pick<Wakeup, "changed" | "sweep">, now: number, clusterNow: number): void {
    const things = Array.from(
      changed,
      (thing) => [thing.slice(0, thing.indexOf("/")), thing.slice(thing.indexOf("/") + 1)] as const,
    );
    const has = (table: { readonly name: string }): boolean => sweep || things.some(([noun]) => noun === table.name);
    const idsOf = (table: { readonly name: string }) => things.flatMap(([noun, id]) => (noun === table.name ? id : []));
    if (has(alertRuleTable)) this.#readRules(now);
    if (has(scopedThresholds)) this.#byScope = sharesByScope(this.#world);
    this.#readAgents(
      has(pools) ? [...this.#fleet.keys(), ...Array.from(this.#world.all(agents), ({ id }) => id)] : idsOf(agents),
    );
    const rewritten = new Set(idsOf(alerts).map(ruleOf));
    this.#mayHaveOrphans ||= [...rewritten].some((rule) => !this.#judges.has(rule));
    const hasSilences = has(silences);
    for (const [name, judge] of this.#judges) {
      if (hasSilences || rewritten.has(name)) judge.readAlerts(now);
      if (judge instanceof SampleJudge) continue;
      if (sweep) judge.sweep(now);
      else for (const [noun, id] of things) judge.changed(noun, id, now);
      if (rewritten.has(name)) judge.checkFiring(now);
      judge.check(now, clusterNow);
    }
  }

  takeRound(round: SampleRound, now: number): void {
    for (const judge of this.#judges.values()) if (judge instanceof SampleJudge) judge.take(round, this.#byScope, now);
  }

  /** What the members that answer say of themselves. Returns whether that is news. */
  takeReports(reports: ReadonlyMap<string, MemberFaults>, now: number): boolean {
    const names = [...new Set([...this.#reports.keys(), ...reports.keys()])].filter(
      (name) => !isSameJson(this.#reports.get(name), reports.get(name)),
    );
    this.#reports.clear();
    for (const [name, faults] of reports) this.#reports.set(name, faults);
    for (const judge of this.#judges.values())
      for (const name of judge instanceof ConditionJudge && judge.noun === members.name ? names : [])
        judge.changed(members.name, name, now);
    return names.length > 0;
  }

  /** What the leader should write, one command for each rule at most. They are given again until the rows show them. */
  commands(now: number): readonly Command[] {
    const commands = [...this.#judges.values()].flatMap((judge) => {
      const command = judge.dueAt <= now ? judge.review(now) : null;
      if (command !== null) judge.dueAt = now;
      return command ?? [];
    });
    return [...commands, ...this.#orphans()];
  }

  /** When the next pass is needed, if nothing changes. */
  dueAt(isLeading: boolean): number {
    const times = [...this.#judges.values()].flatMap((judge) => [
      isLeading ? judge.dueAt : Infinity,
      judge instanceof ConditionJudge ? judge.checkAt : Infinity,
    ]);
    return Math.min(...times);
  }

  #readRules(now: number): void {
    const rules = rulesOf(this.#world, this.#conditions).filter(({ enabled }) => enabled);
    this.#judges = new Map(
      rules.flatMap((rule) => {
        const known = this.#judges.get(rule.name);
        const judge = known !== undefined && isSameJson(known.rule, rule) ? known : this.#judgeOf(rule, now);
        return judge === null ? [] : [[rule.name, judge]];
      }),
    );
    this.#mayHaveOrphans = true;
  }

  #judgeOf(rule: Rule, now: number): ConditionJudge | SampleJudge | null {
    if (rule.kind !== "condition") return new SampleJudge(rule, this.#world, now, this.#fleet);
    const condition = this.#conditions.get(rule.condition ?? "");
    if (condition === undefined) return null;
    const judge = new ConditionJudge(rule, this.#world, now, condition, this.#reports);
    judge.sweep(now);
    return judge;
  }

  #readAgents(names: readonly string[]): void {
    const sampling = [...this.#judges.values()].filter((judge) => judge instanceof SampleJudge);
    for (const name of new Set(names)) {
      const row = this.#world.get(agents, name)?.row;
      if (row === undefined || standingOf(row) !== "active") this.#fleet.delete(name);
      else {
        const scopes = scopesOf({ ...row.profile, name, pool: poolOf(this.#world, row.profile) });
        this.#fleet.set(name, { scopes, isReachable: row.contact === "reachable" });
      }
      for (const judge of sampling) judge.changed(name);
    }
  }

  #orphans(): readonly Command[] {
    const orphans = this.#mayHaveOrphans ? firingAlerts(this.#world).filter(({ id }) => !this.#judges.has(ruleOf(id))) : [];
    this.#mayHaveOrphans = orphans.length > 0;
    return Array.from(
      Map.groupBy(orphans, ({ id }) => ruleOf(id)),
      ([rule, all]) =>
        JudgeAlerts.of(rule, { noun: "", firing: [], resolved: all.map(({ id }) => ({ subject: subjectOf(id), why: "rule" })) }),
    );
  }
}
