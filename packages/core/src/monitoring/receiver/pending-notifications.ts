/** What a receiver has not been told. It follows from the rows alone, so every leader finds the same. */
import { alertId, ruleOf, subjectOf } from "../../kernel/alert-id.ts";
import { whenCharsMax, type Remedy } from "../alert/events.ts";
import { overflowSummary } from "../alert/names.ts";
import { alerts, episodesOf, isCovered, type Alert, type Episode } from "../alert/state.ts";
import type { Severity } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { restoredRule } from "./conditions.ts";
import type { Group } from "./events.ts";
import { incidentsOf } from "./incidents.ts";
import type { ReceiverRow } from "./state.ts";

/** How one alert stands with a receiver. `open`: it fires, and there is nothing to say. */
export type DeliveryStatus =
  | { readonly is: "firing"; readonly at: number }
  | { readonly is: "resolved"; readonly at: number; readonly episode: Episode }
  | { readonly is: "unanswered" | "open" };

/**
 * A rebuild resumes the receivers last, one by one. Of the alerts from before that, a receiver gets none about a restored receiver, which
 * ends a moment later, and in its first message none that has ended. A receiver that has got such an alert must still hear of its end.
 */
function isEarlierRestoreAlert({ revision, incidents, delivered }: ReceiverRow, { id, row }: Alert): boolean {
  const rule = ruleOf(id);
  const isObsolete = rule === restoredRule || (delivered === null && row.resolved !== null);
  return isObsolete && row.news.index < revision && incidentsOf(incidents, rule).length === 0;
}

/** Of an overflow, a receiver wants the subjects that its patterns name; it is resolved when the last has left. Null: it wants none of it. */
function wantedPart(receiver: ReceiverRow, alert: Alert): Alert | null {
  if (isEarlierRestoreAlert(receiver, alert)) return null;
  const { only } = receiver.spec;
  if (only.length === 0 || isCovered(only, alert.id)) return alert;
  const rule = ruleOf(alert.id);
  const { row } = alert;
  const wanted = (all: readonly string[]) => all.filter((subject) => isCovered(only, alertId(rule, subject)));
  const moves = row.moves.map((move) => ({ ...move, added: wanted(move.added), removed: wanted(move.removed) }));
  const staying = wanted(row.subjects);
  const left = staying.length === 0 ? moves.findLast(({ removed }) => removed.length > 0) : undefined;
  const subjects = left?.removed ?? staying;
  const resolved = left === undefined ? row.resolved : { index: left.index, at: left.at, why: "well" as const };
  return subjects.length === 0
    ? null
    : { ...alert, row: { ...row, subjects, moves, resolved, summary: overflowSummary(rule, subjects) } };
}

/** Null if the alert does not concern this receiver. */
export function deliveryStatus(receiver: ReceiverRow, alert: Alert): DeliveryStatus | null {
  const part = wantedPart(receiver, alert);
  return part && partDeliveryStatus(receiver, part);
}

function partDeliveryStatus({ spec, created, delivered }: ReceiverRow, { row }: Alert): DeliveryStatus | null {
  const reaches = (severity: Severity | null): boolean => severity === "critical" || severity === spec.severity;
  const toldUpTo = delivered?.index ?? 0;
  if (row.resolved === null && reaches(row.audible)) {
    if (row.silenced) return { is: "open" };
    const untold = [row.news, ...row.moves.filter(({ added }) => added.length > 0)].filter(({ index }) => index > toldUpTo);
    const change = untold.find(({ severity }) => reaches(severity));
    if (change !== undefined) return { is: "firing", at: change.at };
    return { is: row.acknowledged === null && reaches(row.severity) ? "unanswered" : "open" };
  }
  // It may fire again by now, silenced or below what this receiver wants.
  const episode = episodesOf(row).findLast(
    ({ audible, resolved }) => reaches(audible) && (resolved?.index ?? 0) > Math.max(toldUpTo, created),
  );
  return episode?.resolved == null ? null : { is: "resolved", at: episode.resolved.at, episode };
}

/**
 * How many subjects and alerts each part of a group lists. A message with more than `groupsInFull` groups lists one alert a part, which
 * bounds its size.
 */
const subjectsListed = 20;
const alertsListed = 3;
const groupsInFull = 8;

/** The groups of its next message, the critical ones first. None while it has no news, unless a reminder is due. */
export function groupsFor(world: World, receiver: ReceiverRow, isReminderDue: boolean): readonly Group[] {
  const statuses = [...world.all(alerts)]
    .flatMap((alert) => wantedPart(receiver, alert) ?? [])
    .flatMap((alert) => {
      const delivery = partDeliveryStatus(receiver, alert);
      return delivery === null ? [] : { alert, delivery };
    })
    .toSorted((a, b) => order(a.alert, b.alert));
  if (!isReminderDue && !statuses.some(({ delivery }) => "at" in delivery)) return [];
  const byRule = [...Map.groupBy(statuses, ({ alert }) => ruleOf(alert.id))].filter(([, all]) =>
    all.some(({ delivery }) => delivery.is !== "open"),
  );
  return byRule.map(([rule, all]) => buildGroup(rule, all, byRule.length > groupsInFull ? 1 : alertsListed));
}

const order = (a: Alert, b: Alert): number =>
  Number(b.row.severity === "critical") - Number(a.row.severity === "critical") ||
  a.row.subjects.length - b.row.subjects.length ||
  (a.id < b.id ? -1 : 1);

const subjectsOf = ({ id, row }: Alert): readonly string[] => (row.subjects.length > 0 ? row.subjects : [subjectOf(id)]);

function buildGroup(rule: string, all: readonly { alert: Alert; delivery: DeliveryStatus }[], listed: number): Group {
  const part = <T>(is: DeliveryStatus["is"], show: (alert: Alert, status: DeliveryStatus) => T) => {
    const found = all.filter(({ delivery }) => delivery.is === is);
    const subjects = found.flatMap(({ alert }) => subjectsOf(alert));
    return {
      count: subjects.length,
      subjects: subjects.slice(0, listed === 1 ? alertsListed : subjectsListed),
      alerts: found.slice(0, listed).map(({ alert, delivery }) => show(alert, delivery)),
    };
  };
  const firing = ({ id, row }: Alert) => {
    const [first, ...alternatives] = row.detail?.remedies ?? [];
    return {
      id,
      summary: row.summary,
      since: row.since,
      severity: row.severity,
      next: withCost(first ?? row.next),
      ...(alternatives.length > 0 && { alternatives: alternatives.map(withCost) }),
    };
  };
  const open = all.filter(({ delivery }) => delivery.is !== "resolved");
  return {
    rule,
    severity: (open.length > 0 ? open : all).some(({ alert }) => alert.row.severity === "critical") ? "critical" : "warning",
    open: open.reduce((sum, { alert }) => sum + subjectsOf(alert).length, 0),
    firing: part("firing", firing),
    unanswered: part("unanswered", firing),
    resolved: part("resolved", ({ id, row }, status) => {
      const { summary, since, resolved } = status.is === "resolved" ? status.episode : row;
      return { id, summary, since, until: resolved?.at ?? since };
    }),
  };
}

/** A person may type the command straight from the message, so the message says what that costs. */
function withCost({ when, command, cost }: typeof Remedy.Type): Alert["row"]["next"] {
  return { when: cost === undefined ? when : `${when} (it costs ${cost.text})`.slice(0, whenCharsMax), command };
}
