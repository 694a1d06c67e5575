/**
 * Tracks one rule's subjects that breach it or have an alert, and derives which alerts to raise, change or resolve. A subject is the id of
 * a thing that the rule evaluates. Its level is 0 (ok), 1 (warning) or 2 (critical). Subjects beyond `separateMax` share one alert, the
 * overflow. Times are monotonic.
 */
import { overflowSubject, alertId, subjectOf } from "../../kernel/alert-id.ts";
import { JudgeAlerts, type Firing } from "../alert/commands.ts";
import { subjectsMax, type Resolution, type Statement } from "../alert/events.ts";
import { flapHoldMs } from "../alert/flapping.ts";
import { matches, overflowSummary, separateMax } from "../alert/names.ts";
import { alerts, isCovered, silencePatterns, storedStatementOf, type AlertRow } from "../alert/state.ts";
import type { Rule } from "../alert-rule/rules.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { Command } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { rankSeverity, Streaks, type Breach, type Rank } from "./streaks.ts";
import { statementFrom } from "../finding/statement.ts";

/** The least time between rewrites of an alert: `summary` if only figures in its summary differ, and `step` for any other change. */
export const rewriteMs = { step: 60_000, summary: 600_000 };

/** An alert that fires in the log. `changedAt` is when this member first saw this version of it. */
interface Logged {
  readonly row: AlertRow;
  readonly version: number;
  readonly changedAt: number;
}

/** What one review has found. */
interface Findings {
  readonly raised: Firing[];
  readonly changed: Firing[];
  readonly resolved: { subject: string; why: Resolution }[];
  /** The overflow's subjects that stay, with their levels. */
  readonly shared: Map<string, Rank>;
}

export abstract class RuleEvaluator {
  readonly rule: Rule;
  protected readonly world: World;
  /** By subject: since when it has been seen at each level. */
  protected readonly streaks = new Map<string, Streaks>();
  /** When the next review is needed. */
  dueAt = -Infinity;
  #logged = new Map<string, Logged>();
  /** The subjects of the overflow. */
  #shared = new Set<string>();

  /** The noun of its subjects. */
  abstract readonly noun: string;
  /** True if an observation holds until the next one. False for samples, which hold only for their moment. */
  protected abstract readonly isLasting: boolean;
  protected abstract isGone(subject: string): boolean;

  constructor(rule: Rule, world: World, now: number) {
    this.rule = rule;
    this.world = world;
    this.readAlerts(now);
  }

  /** Reads the rule's firing alerts. Call it after they have changed. */
  readAlerts(now: number): void {
    const before = this.#logged;
    this.#logged = new Map(
      this.world.by(alerts, "firing", this.rule.name).map(({ id, row, version }) => {
        const known = before.get(subjectOf(id));
        return [subjectOf(id), { row, version, changedAt: known?.version === version ? known.changedAt : now }];
      }),
    );
    this.#shared = new Set(this.#logged.get(overflowSubject)?.row.subjects);
    this.dueAt = -Infinity;
  }

  protected covers(subject: string): boolean {
    return this.rule.subjects === undefined || matches(this.rule.subjects, subject);
  }

  protected firingSubjects(): readonly string[] {
    return [...this.#logged.keys(), ...this.#shared].filter((subject) => subject !== overflowSubject);
  }

  protected loggedLevel(subject: string): Rank {
    return rankSeverity(this.#alertOf(subject)?.row.severity);
  }

  /** Records an observation. `breach` is null for a subject that is well. */
  protected see(subject: string, breach: Breach | null, now: number): void {
    if (breach === null && this.loggedLevel(subject) === 0) return void this.streaks.delete(subject);
    const streaks = this.streaks.get(subject) ?? new Streaks(now);
    this.streaks.set(subject, streaks);
    streaks.see(breach, now);
    this.dueAt = -Infinity;
  }

  /** Whether it must be checked again before anything is said of it. */
  protected isUnchecked(_subject: string): boolean {
    return false;
  }

  /** The command that brings the rule's alerts up to date, or null if they are. */
  review(now: number): Command | null {
    this.dueAt = Infinity;
    const findings: Findings = { raised: [], changed: [], resolved: [], shared: new Map() };
    for (const subject of new Set([...this.firingSubjects(), ...this.streaks.keys()]))
      this.#reviewSubject(subject, findings, now);
    const { changed, resolved } = findings;
    const room = separateMax - (this.#logged.size - Number(this.#logged.has(overflowSubject)) - resolved.length);
    const raised = findings.raised.toSorted(
      (a, b) => rankSeverity(b.severity) - rankSeverity(a.severity) || (a.subject < b.subject ? -1 : 1),
    );
    // `splice` takes the new alerts that find no room out of `raised`, and they join the overflow.
    this.#reviewOverflow(this.#withoutSilenced(raised.splice(Math.max(0, room))), findings, now);
    const firing = [...raised, ...changed];
    return firing.length + resolved.length === 0 ? null : JudgeAlerts.of(this.rule.name, { noun: this.noun, firing, resolved });
  }

  #alertOf(subject: string): Logged | undefined {
    return this.#logged.get(this.#shared.has(subject) ? overflowSubject : subject);
  }

  #reviewSubject(subject: string, findings: Findings, now: number): void {
    const logged = this.#alertOf(subject);
    const current = rankSeverity(logged?.row.severity);
    const isShared = this.#shared.has(subject);
    const isGone = !this.covers(subject) || this.isGone(subject);
    if (isGone) this.streaks.delete(subject);
    const streaks = this.isUnchecked(subject) ? undefined : this.streaks.get(subject);
    const breach = streaks?.breach ?? null;
    const level = isGone ? 0 : this.#rankAfter(current, streaks, logged, now);
    if (level === 0) {
      if (logged !== undefined && !isShared) findings.resolved.push({ subject, why: isGone ? "gone" : "well" });
      if (logged === undefined && streaks?.breach === null) this.streaks.delete(subject);
    } else if (isShared) findings.shared.set(subject, level);
    // A change of level is always stated. At the same level only a lasting observation is restated, so samples cause no rewrites.
    else if (breach !== null && (level !== current || (this.isLasting && breach.level === level))) {
      const statement = statementAt(breach, level);
      const heldMs = Math.round(now - (streaks?.breachedSince ?? now));
      if (logged === undefined) findings.raised.push({ subject, ...statement, heldMs });
      else if (level !== current || this.#mayRewrite(logged, statement, now)) findings.changed.push({ subject, ...statement });
    }
  }

  #rankAfter(current: Rank, streaks: Streaks | undefined, logged: Logged | undefined, now: number): Rank {
    if (streaks === undefined) return current;
    const clearMs = Math.max(this.rule.clearMs, logged === undefined ? 0 : flapHoldMs(logged.row));
    const forMs = this.rule.forMs * (streaks.breach?.delayFactor ?? 1);
    const { level, dueAt } = streaks.next(current, this.isLasting ? now : streaks.seenAt, forMs, clearMs);
    if (this.isLasting) this.dueAt = Math.min(this.dueAt, dueAt);
    return level;
  }

  #mayRewrite({ row, changedAt }: Logged, statement: Statement, now: number): boolean {
    const before = storedStatementOf(row);
    if (isSameJson(before, statement)) return false;
    const isStep = !isSameJson(withoutFigures(before), withoutFigures(statement));
    return this.#isPast(changedAt + (isStep ? rewriteMs.step : rewriteMs.summary), now);
  }

  /** Whether `at` has come. If it has not, a review is scheduled for then. */
  #isPast(at: number, now: number): boolean {
    if (at > now) this.dueAt = Math.min(this.dueAt, at);
    return at <= now;
  }

  /** Silenced subjects stay out of the overflow, because they would make it notify people. They join it when their silence ends. */
  #withoutSilenced(added: readonly Firing[]): readonly Firing[] {
    const patterns = added.length === 0 ? [] : silencePatterns(this.world);
    const isSilenced = (subject: string): boolean => isCovered(patterns, alertId(this.rule.name, subject));
    return isSilenced(overflowSubject) ? added : added.filter(({ subject }) => !isSilenced(subject));
  }

  #reviewOverflow(added: readonly Firing[], { shared, changed, resolved }: Findings, now: number): void {
    const logged = this.#logged.get(overflowSubject);
    const subjects = [...shared.keys(), ...added.map(({ subject }) => subject)].slice(0, subjectsMax).toSorted();
    if (subjects.length === 0) {
      if (logged !== undefined) resolved.push({ subject: overflowSubject, why: "well" });
      return;
    }
    // `added` is sorted with the critical ones first.
    const isCritical = added[0]?.severity === "critical" || [...shared.values()].includes(2);
    const severity = isCritical ? "critical" : "warning";
    if (logged !== undefined) {
      const isSame = severity === logged.row.severity && isSameJson(subjects, logged.row.subjects);
      if (isSame || !this.#isPast(logged.changedAt + rewriteMs.step, now)) return;
    }
    changed.push({
      subject: overflowSubject,
      subjects,
      severity,
      summary: overflowSummary(this.rule.name, subjects),
      next: { when: "to see them all", command: `aether alert show ${this.rule.name}:${overflowSubject}` },
      needsPerson: added.some(({ needsPerson }) => needsPerson) || logged?.row.needsPerson === true,
      action: null,
    });
  }
}

/** Other words name another thing or another cause, which a person must learn soon. A digit inside a name, as in bond0, is no figure. */
const withoutFigures = (statement: Statement): Statement => ({
  ...statement,
  summary: statement.summary.replaceAll(/(?<![\w./-])\d[\d.,]*/g, ""),
});

function statementAt({ finding }: Breach, level: Rank): Statement {
  const severity = level === 2 ? "critical" : "warning";
  return statementFrom(finding(severity), severity);
}
