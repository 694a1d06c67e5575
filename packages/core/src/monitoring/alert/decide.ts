import { alertId } from "../../kernel/alert-id.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { dueIds, reviewEach, type Controller } from "../../kernel/controller.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { AcknowledgeAlerts, EndSilence, ExplainAlert, ForgetAlert, JudgeAlerts, SilenceAlerts, type Firing } from "./commands.ts";
import * as events from "./events.ts";
import { matches } from "./names.ts";
import { hasChangedOwner, noteApplication } from "./silenced-application.ts";
import {
  alerts,
  firingAlerts,
  firingRow,
  isCovered,
  resolvedKeptMs,
  silencePatterns,
  silences,
  storedStatementOf,
} from "./state.ts";

const silencesMax = 200;

export const noSuchAlert = (id: string): Rejection => reject("not_found", `there is no alert ${id}`, "see: aether alert list");

export const alertRules = [
  JudgeAlerts.decidedBy((world, { id: rule, noun, firing, resolved }) => {
    const subjects = [...firing, ...resolved].map(({ subject }) => subject);
    if (new Set(subjects).size < subjects.length) return reject("invalid", "a subject is named twice", "name each once");
    const patterns = silencePatterns(world);
    return {
      events: [
        ...resolved.flatMap(({ subject, why }) => {
          const id = alertId(rule, subject);
          return firingRow(world, id) === undefined ? [] : events.AlertResolved.of(id, { why });
        }),
        ...firing.flatMap((one) => makeFiring(world, alertId(rule, one.subject), one, noun, patterns)),
      ],
    };
  }),
  ExplainAlert.decidedBy((world, { id, since, cause }) => {
    const row = firingRow(world, id);
    const isChange = row?.since === since && !isSameJson(row.cause ?? null, cause);
    return { events: isChange ? [events.AlertExplained.of(id, { cause })] : [] };
  }),
  ForgetAlert.decidedBy((world, { id }, { at }) => ({
    events: at < (world.get(alerts, id)?.row.resolved?.at ?? Infinity) + resolvedKeptMs ? [] : [events.AlertForgotten.of(id, {})],
  })),
  AcknowledgeAlerts.decidedBy((world, { id: pattern, note }) => {
    const found = matching(world, pattern);
    if (found.length === 0) return reject("not_found", `no alert that fires matches ${pattern}`, "see: aether alert list");
    return {
      events: found.flatMap(({ id, row }) => (row.acknowledged === null ? events.AlertAcknowledged.of(id, { note }) : [])),
      answer: { alerts: found.map(({ id }) => id) },
    };
  }),
];

const matching = (world: World, pattern: string) => firingAlerts(world).filter(({ id }) => matches(pattern, id));

function makeFiring(world: World, id: string, wanted: Firing, noun: string, patterns: readonly string[]): readonly DomainEvent[] {
  const row = firingRow(world, id);
  const statement = storedStatementOf(wanted);
  const { subjects, heldMs } = wanted;
  if (row === undefined)
    return [
      events.AlertRaised.of(id, {
        ...statement,
        ...(heldMs !== undefined && { heldMs }),
        noun,
        silenced: isCovered(patterns, id),
        ...(subjects && { subjects: subjects.toSorted() }),
      }),
    ];
  const before = new Set(row.subjects);
  const after = new Set(subjects);
  const added = [...after].filter((one) => !before.has(one));
  const removed = row.subjects.filter((one) => !after.has(one));
  if (added.length + removed.length > 0) return [events.AlertChanged.of(id, { ...statement, added, removed })];
  return isSameJson(storedStatementOf(row), statement) ? [] : [events.AlertChanged.of(id, statement)];
}

export const silenceRules = [
  SilenceAlerts.decidedBy((world, { id: pattern, forMs, because }, { at }) => {
    if (because !== "" && because.trim() === "")
      return reject("invalid", "the reason has only spaces", "write why nobody needs to be told");
    if (world.get(silences, pattern) === undefined && world.count(silences) >= silencesMax)
      return reject(
        "too_large",
        `a cluster has at most ${silencesMax} silences`,
        "use * for many; see: aether alert silence list",
      );
    const found = matching(world, pattern);
    const until = at + forMs;
    return {
      events: [
        events.SilenceSet.of(pattern, { until, because, ...noteApplication(world, pattern) }),
        ...found.flatMap(({ id, row }) => (row.silenced ? [] : events.AlertSilenced.of(id, {}))),
      ],
      answer: { alerts: found.map(({ id }) => id), until },
    };
  }),
  EndSilence.decidedBy((world, { id: pattern }, { actor, at }) => {
    const row = world.get(silences, pattern)?.row;
    // An operator may have extended it since the leader looked.
    if (actor.role === "member" && at < (row?.until ?? Infinity) && !hasChangedOwner(world, pattern)) return { events: [] };
    if (row === undefined) return reject("not_found", `there is no silence ${pattern}`, "see: aether alert silence list");
    const others = silencePatterns(world).filter((other) => other !== pattern);
    const freed = matching(world, pattern).filter(({ id }) => !isCovered(others, id));
    return { events: [events.SilenceEnded.of(pattern, {}), ...freed.map(({ id }) => events.AlertUnsilenced.of(id, {}))] };
  }),
];

export const alertExpiry: Controller = {
  name: "alert-expiry",
  reconcile: (world, wakeup) => [
    ...dueIds(wakeup, alerts.name).map((id) => ForgetAlert.of(id, {})),
    ...dueIds(wakeup, silences.name).map((id) => EndSilence.of(id, {})),
    ...reviewEach(world, wakeup, [silences], (id) => (hasChangedOwner(world, id) ? [EndSilence.of(id, {})] : [])),
  ],
};
