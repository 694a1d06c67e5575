/**
 * Evaluates a rule about telemetry, round by round. A round has the newest sample of each node, and is `complete` if all members took part.
 */
import { usesThresholds, type Rule } from "../alert-rule/rules.ts";
import { absenceText, breachText } from "../alert-rule/wording.ts";
import type { Severity } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { effectiveThreshold } from "../../cluster/setting/decide.ts";
import { isTrafficMeasure, type NodeSample, type RuleMeasure, type SampleRound } from "../telemetry/measures.ts";
import type { Shares } from "../threshold/events.ts";
import { shareIn } from "../threshold/state.ts";
import { RuleEvaluator } from "./rule-evaluator.ts";
import type { Breach } from "./streaks.ts";
import { agents } from "../../cluster/agent/state.ts";

/** The active agents by name. `scopes` name the node and its groups, for which rules and thresholds can be set. */
export type ActiveAgents = ReadonlyMap<string, { readonly scopes: readonly string[]; readonly isReachable: boolean }>;

type Limits = Readonly<Record<Severity, number | null>>;

/** A sample older than this is ignored, and a longer gap between two samples ends a streak. */
export const staleMs = 60_000;
/** How many points of a node are kept within a rule's `overMs`, to compute a rate. */
const pointsMax = 10;

function nextFor(node: string, measure = "") {
  if (/^(cpu|load)/.test(measure)) return { when: "to see what uses it", command: `aether workload top --node ${node}` };
  if (/^(memory|swap)/.test(measure))
    return { when: "to see what uses it", command: `aether workload top --node ${node} --sort memory` };
  return { when: "to see its load", command: `aether node top ${node}` };
}

const measureOf = (sample: NodeSample | undefined, measure: RuleMeasure): number | null =>
  sample === undefined || isTrafficMeasure(measure) ? null : sample.measures[measure];

export class SampleEvaluator extends RuleEvaluator {
  readonly noun = agents.name;
  protected readonly isLasting = false;
  readonly #activeAgents: ActiveAgents;
  /** By node, a flat list of time, value, time, value, …, the oldest first. */
  readonly #points = new Map<string, number[]>();

  constructor(rule: Rule, world: World, now: number, fleet: ActiveAgents) {
    super(rule, world, now);
    this.#activeAgents = fleet;
  }

  /** After an agent's row has changed. */
  changed(node: string): void {
    if (!this.isGone(node)) return;
    this.#points.delete(node);
    // Only the leader reviews. A follower that kept the streak would hold it against the next node of this name.
    this.streaks.delete(node);
    if (this.loggedLevel(node) > 0) this.dueAt = -Infinity;
  }

  take({ samples, complete }: SampleRound, byScope: ReadonlyMap<string, Shares>, now: number): void {
    const limitsOf = this.#limits(byScope);
    for (const [node, { scopes, isReachable }] of this.#activeAgents) {
      if (!this.covers(node) || this.isGone(node)) continue;
      const found = samples.get(node);
      const sample = found !== undefined && found.ageMs <= staleMs ? found : undefined;
      const seen =
        this.rule.kind === "absent"
          ? this.#absence(node, sample, isReachable && (complete || found !== undefined))
          : this.#breach(node, this.#valueOf(node, sample, now), limitsOf(scopes));
      if (seen === "unknown") continue;
      if (now - (this.streaks.get(node)?.seenAt ?? now) > staleMs) this.streaks.delete(node);
      this.see(node, seen, now);
    }
  }

  protected isGone(node: string): boolean {
    const scopes = this.#activeAgents.get(node)?.scopes;
    const { scope } = this.rule;
    return scopes === undefined || (scope !== undefined && !scopes.includes(scope));
  }

  /** Gives a node's limits. They are the rule's own, unless the rule uses thresholds: those are shares of 1, and become percentages here. */
  #limits(byScope: ReadonlyMap<string, Shares>): (scopes: readonly string[]) => Limits {
    const { name, warning = null, critical = null } = this.rule;
    const own = { warning, critical };
    if (!usesThresholds(name)) return () => own;
    const percentByScopes = (key: string) => {
      const ofAll = effectiveThreshold(this.world, key);
      // Rounded, because in floating point 0.55 × 100 is a little more than 55.
      return (scopes: readonly string[]) => Math.round((shareIn(byScope, scopes, key)?.share ?? ofAll) * 1e8) / 1e6;
    };
    const warningOf = percentByScopes(`${name}_warning`);
    const criticalOf = percentByScopes(`${name}_critical`);
    return (scopes) => ({ warning: warningOf(scopes), critical: criticalOf(scopes) });
  }

  /** A missing sample is a breach only if it `isExpected`. Otherwise nothing is known. */
  #absence(node: string, sample: NodeSample | undefined, isExpected: boolean): Breach | "unknown" | null {
    const { measure, severity } = this.rule;
    if (sample !== undefined && (measure === undefined || measureOf(sample, measure) !== null)) return null;
    if (!isExpected) return "unknown";
    const next = { when: "to see why", command: `aether node logs ${node}` };
    return { level: severity === "critical" ? 2 : 1, finding: () => ({ summary: absenceText(this.rule, node), next }) };
  }

  /** Hysteresis: an alert that fires holds until the value is back past its limit by `band`. */
  #breach(node: string, value: number | null, limits: Limits): Breach | "unknown" | null {
    if (value === null) return "unknown";
    const { kind, band = 0 } = this.rule;
    const logged = this.loggedLevel(node);
    // A band as wide as the limit would clear the alert only below zero, so half the limit is used then.
    const bandOf = (limit: number): number => (kind !== "below" && limit > 0 && band >= limit ? limit / 2 : band);
    const reaches = (limit: number | null, level: number): boolean =>
      limit !== null && (kind === "below" ? limit - value : value - limit) >= (logged >= level ? -bandOf(limit) : 0);
    const isCritical = reaches(limits.critical, 2);
    if (!isCritical && !reaches(limits.warning, 1)) return null;
    const finding = (severity: Severity) => ({
      summary: breachText(this.rule, node, value, limits[severity] ?? limits.critical ?? value),
      next: nextFor(node, this.rule.kind === "absent" ? undefined : this.rule.measure),
    });
    return { level: isCritical ? 2 : 1, finding };
  }

  /** For a rate: the change over the rule's time, unknown until so much has been seen. */
  #valueOf(node: string, sample: NodeSample | undefined, now: number): number | null {
    const { kind, measure = "cpu", overMs = 0 } = this.rule;
    const value = measureOf(sample, measure);
    if (value === null || kind === "above" || kind === "below") return value;
    const points = this.#points.get(node) ?? [];
    this.#points.set(node, points);
    if (now - (points.at(-2) ?? -Infinity) >= overMs / pointsMax) points.push(now, value);
    // Drop the oldest point while the next is old enough to span `overMs`, or while it is itself from before a long gap.
    while (now - (points[2] ?? now) >= overMs || now - (points[0] ?? now) > 2 * overMs + staleMs) points.splice(0, 2);
    const [then = now, before = value] = points;
    return now - then < overMs ? null : ((kind === "rises" ? value - before : before - value) * overMs) / (now - then);
  }
}
