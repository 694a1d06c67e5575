/**
 * Decides one service's total of instances from its samples (docs/internals/delivery.md). It knows nothing of the time before its
 * first sample. The load is summarised over two windows: the long `stable` one, and the short `panic` one for a sudden overload.
 * A *target* (CPU, queue, requests) tells how many instances the load needs. A *limit* (latency, errors) tells only that it needs more.
 */
import { ceilingOf, type ScalingPolicy } from "./policy.ts";
import {
  badShare,
  limitFigures,
  limitRules,
  needBy,
  rounded,
  seconds,
  targetFigures,
  targetRules,
  type LimitRule,
} from "./rules.ts";
import { summarise, type Sample, type Summary } from "./window.ts";

export interface Situation {
  readonly policy: ScalingPolicy;
  readonly total: number;
  readonly floor: number;
  /** When anybody last changed the total or the floor. */
  readonly changedAt: number;
  readonly isDeploying: boolean;
  /** The instances that the next quarter of an hour needs, from a forecast that may act. `pending`: one may be about to. */
  readonly peak: number | "pending" | null;
}

export interface Decision {
  readonly total: number;
  readonly rule: string;
  /** The figures that decided. Few decisions are ever read. */
  readonly figures: () => string;
}

export const causeOf = ({ rule, figures }: Decision): string => `${rule}: ${figures()}`;

/** A need this little above the total adds no instance. */
const tolerance = 1.05;
/** CPU use cannot show more than the limit, so from this share of it the real need is unknown. */
const saturated = 0.95;
/** A target panics at a need of this many times the ready instances. A saturated CPU multiplies them by it. */
const panicFactor = 2;
/** A limit panics when more than this share of requests is bad. */
const panicShare = 0.5;

/** Rounds up, but not for a mere floating-point error. */
const instancesFor = (need: number): number => Math.ceil(need - 1e-6);
const highest = (decisions: readonly Decision[]): Decision | undefined =>
  decisions.reduce<Decision | undefined>(
    (best, each) => (best === undefined || each.total > best.total ? each : best),
    undefined,
  );

export class Scaler {
  readonly #samples: Sample[] = [];
  /** A sliding maximum of the totals needed within the cool-down: later entries are lower, so the first is the highest. */
  readonly #needed: { readonly at: number; readonly total: number }[] = [];
  /** For each limit that is exceeded, the figures at the last scale-up that it caused. */
  readonly #steps = new Map<string, { readonly total: number; readonly share: number; readonly rate: number }>();
  /** Since when the number of ready instances has not changed. */
  #readySince = 0;
  #panicAt = -Infinity;

  summary(now: number, windowMs: number): Summary {
    return summarise(this.#samples, now, windowMs);
  }

  decide(sample: Sample, situation: Situation): Decision {
    const { policy, total, floor, isDeploying } = situation;
    const now = sample.at;
    if (sample.ready !== this.#samples.at(-1)?.ready) this.#readySince = now - sample.spanMs;
    this.#samples.push(sample);
    while ((this.#samples[0]?.at ?? now) <= now - Math.max(policy.stableMs, policy.panicMs)) this.#samples.shift();
    const stable = this.summary(now, policy.stableMs);
    const panic = this.summary(now, policy.panicMs);
    const ceiling = ceilingOf(policy, floor);

    if (total === 0) return { total, rule: "stopped", figures: () => "an operator has set it to 0" };
    if (total > ceiling && !isDeploying) return { total: ceiling, rule: "ceiling", figures: () => `max_instances is ${ceiling}` };
    const forecast = forecastDecision(situation);
    const up = highest([
      ...this.#byTargets(now, situation, stable, panic),
      ...this.#byLimits(now, situation, stable, panic),
      ...forecast,
    ]);
    // `#down` runs even when the service scales up, because it records each sample's need for the cool-down.
    const down = this.#down(sample, situation, stable, panic, forecast);
    if (up === undefined || up.total <= total) return down;
    if (total < ceiling) return { ...up, total: Math.min(up.total, ceiling) };
    return { total, rule: "ceiling", figures: () => `max_instances is ${policy.max}; ${causeOf(up)}` };
  }

  #byTargets(now: number, { policy, total }: Situation, stable: Summary, panic: Summary): Decision[] {
    if (!panic.isFull || panic.readyMin === 0) return [];
    // Counted from those that were ready, so nothing grows again before the last step has shown its effect.
    const stepMax = Math.max(2 * panic.readyMin, panic.readyMin + 4);
    const decisions: Decision[] = [];
    for (const rule of targetRules) {
      const lasting = needBy(rule, policy, stable);
      const recent = needBy(rule, policy, panic);
      const isSaturated = rule.name === "cpu" && panic.cpu >= saturated * panic.ready;
      if (isSaturated || recent >= panicFactor * panic.ready) {
        this.#panicAt = now;
        const wanted = isSaturated ? panicFactor * panic.readyMin : instancesFor(recent);
        decisions.push({
          total: Math.min(wanted, stepMax),
          rule: `${rule.name} panic`,
          figures: () => targetFigures(rule, policy, panic),
        });
      } else if (stable.isFull && Math.min(lasting, recent) > tolerance * total) {
        const wanted = instancesFor(Math.min(lasting, recent));
        decisions.push({ total: Math.min(wanted, stepMax), rule: rule.name, figures: () => targetFigures(rule, policy, stable) });
      }
    }
    return decisions;
  }

  /** Limits do not scale during a deployment: slow and failed requests are then left to the canary analysis. */
  #byLimits(now: number, { policy, total, changedAt, isDeploying }: Situation, stable: Summary, panic: Summary): Decision[] {
    if (isDeploying) return [];
    const steadyMs = now - Math.max(changedAt, this.#readySince);
    const decisions: Decision[] = [];
    for (const rule of limitRules) {
      const limit = rule.limit(policy) ?? 1;
      // A window counts only if it lies wholly after the last change, and all instances were ready in it.
      const exceeds = (summary: Summary, share: number): boolean =>
        summary.isFull && summary.windowMs <= steadyMs && summary.readyMin >= total && badShare(rule, summary) > share;
      const stableIfExceeded = exceeds(stable, limit) ? stable : undefined;
      const summary = exceeds(panic, Math.max(panicShare, limit)) ? panic : stableIfExceeded;
      if (stable.isKnown && Math.max(badShare(rule, stable), badShare(rule, panic)) <= limit) this.#steps.delete(rule.name);
      if (summary === undefined || !this.#mayStep(rule, total, summary)) continue;
      const name = summary === panic ? `${rule.name} panic` : rule.name;
      decisions.push({ total: Math.ceil(1.5 * total), rule: name, figures: () => limitFigures(rule, policy, summary) });
    }
    return decisions;
  }

  /**
   * Allows another scale-up only if the last one helped. When the cause lies elsewhere, as in a slow database, more instances change
   * neither the share of bad requests nor the throughput.
   */
  #mayStep(rule: LimitRule, total: number, summary: Summary): boolean {
    const last = this.#steps.get(rule.name);
    const share = badShare(rule, summary);
    const { rate } = summary;
    if (last !== undefined && total > last.total && share > 0.8 * last.share && rate < 1.2 * last.rate) return false;
    this.#steps.set(rule.name, { total, share, rate });
    return true;
  }

  #down(sample: Sample, situation: Situation, stable: Summary, panic: Summary, forecast: readonly Decision[]): Decision {
    const { policy, total, floor, changedAt, isDeploying } = situation;
    const now = sample.at;
    const keep = (rule: string, figures: () => string): Decision => ({ total, rule, figures });
    const proposal = highest([...proposeTotals(situation, stable, panic), ...forecast]) ?? keep("waiting", () => "");
    const needed = this.#neededSince(now - policy.coolDownMs, { at: now, total: Math.min(total, proposal.total) });
    if (sample.missing !== null) return keep("missing figures", () => sample.missing ?? "");
    if (proposal.total >= total) return { ...proposal, total };
    if (total <= floor) return keep("floor", () => `it is ${floor}; the load needs ${proposal.total}`);
    if (isDeploying) return keep("deployment", () => `nothing is removed until it has ended; the load needs ${proposal.total}`);
    if (situation.peak === "pending") return keep("waiting", () => "for the forecast's record");
    const until = Math.max(
      changedAt + policy.coolDownMs,
      this.#panicAt + policy.stableMs,
      needed.total >= total ? needed.at + policy.coolDownMs : 0,
    );
    if (now < until) return keep("cool-down", () => `${seconds(until - now)} to go; the load needs ${proposal.total}`);
    // Shrink by at most a half, or by a quarter under a latency limit, because nothing tells how close the latency is to that limit.
    const stepMin = Math.min(total - 1, Math.ceil(total * (policy.latencyMs === null ? 0.5 : 0.75)));
    return { ...proposal, total: Math.max(floor, needed.total, stepMin) };
  }

  /** Adds `newest` to the sliding maximum, and returns the highest total that was needed after `since`. */
  #neededSince(since: number, newest: { readonly at: number; readonly total: number }): typeof newest {
    while ((this.#needed.at(-1)?.total ?? Infinity) <= newest.total) this.#needed.pop();
    while ((this.#needed[0]?.at ?? Infinity) <= since) this.#needed.shift();
    this.#needed.push(newest);
    return this.#needed[0] ?? newest;
  }
}

const forecastDecision = ({ peak }: Situation): Decision[] =>
  typeof peak !== "number"
    ? []
    : [{ total: instancesFor(peak), rule: "forecast", figures: () => `the next 15 minutes need up to ${rounded(peak)}` }];

/** The lowest total that each rule accepts. Without complete figures that is the current total. */
function proposeTotals({ policy, total }: Situation, stable: Summary, panic: Summary): Decision[] {
  if (!stable.isKnown) return [{ total, rule: "waiting", figures: () => `for ${seconds(policy.stableMs)} of complete figures` }];
  const all: Decision[] = [];
  // No instance is removed while more than half of a limit is used.
  for (const rule of limitRules)
    if (badShare(rule, stable) > (rule.limit(policy) ?? Infinity) / 2)
      all.push({ total, rule: rule.name, figures: () => limitFigures(rule, policy, stable) });
  for (const rule of targetRules) {
    const lasting = instancesFor(needBy(rule, policy, stable));
    const recent = instancesFor(needBy(rule, policy, panic));
    const summary = recent > lasting ? panic : stable;
    all.push({ total: Math.max(1, lasting, recent), rule: rule.name, figures: () => targetFigures(rule, policy, summary) });
  }
  return all;
}
