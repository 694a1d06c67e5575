import { overflowSubject, ruleOf, subjectOf } from "../../kernel/alert-id.ts";
import type { World } from "../../kernel/world.ts";
import { flapHoldMs } from "./flapping.ts";
import { matches } from "./names.ts";
import type { AlertDetail, AlertShown, EpisodeShown, SilenceShown } from "./shapes.ts";
import { alerts, episodesOf, firingAlerts, silences, statementOf, weightOf, type Alert, type Episode } from "./state.ts";
import { argumentsOf } from "../../kernel/remedy.ts";
import type { Statement } from "./events.ts";

const timesOf = ({ since, acknowledged, resolved }: Episode) => ({
  since,
  acknowledged,
  resolved: resolved && { at: resolved.at, why: resolved.why },
});

export function showAlert({ id, row }: Alert): AlertShown {
  const subject = subjectOf(id);
  return {
    id,
    rule: ruleOf(id),
    subject,
    thing: subject === overflowSubject ? null : { noun: row.noun, id: subject },
    state: row.resolved === null ? "firing" : "resolved",
    ...statementOf(row),
    ...timesOf(row),
    ...showStatementDetail(id, row),
    onset: row.since - (row.heldMs ?? 0),
    silenced: row.silenced,
    flapping: row.resolved === null && flapHoldMs(row) > 0,
    count: weightOf(row),
  };
}

/** An alert from before the feature `findings` has no detail. */
export function showStatementDetail(id: string, { next, action, detail }: Statement) {
  const remedies = detail?.remedies ?? [{ ...next, ...(action && { action }) }];
  return {
    effect: detail?.effect ?? "other",
    origin: detail?.origin ?? id,
    remedies: remedies.map((remedy) => ({ ...remedy, arguments: argumentsOf(remedy.command) })),
  };
}

/** Critical ones first, silenced ones last; otherwise by id. */
export const showFiring = (world: World): readonly AlertShown[] =>
  firingAlerts(world)
    .map(showAlert)
    .toSorted(
      (a, b) => Number(a.silenced) - Number(b.silenced) || Number(b.severity === "critical") - Number(a.severity === "critical"),
    );

export const showDetail = (world: World, alert: Alert): AlertDetail => ({
  ...showAlert(alert),
  subjects: alert.row.subjects,
  episodes: showEpisodes(alert).toReversed(),
  silences: showSilences(world).filter(({ pattern }) => matches(pattern, alert.id)),
});

const showEpisodes = ({ id, row }: Alert): readonly EpisodeShown[] =>
  episodesOf(row).map((episode) => ({ id, severity: episode.peak, summary: episode.summary, ...timesOf(episode) }));

/** The newest first. */
export const showHistory = (world: World, pattern: string, limit: number): readonly EpisodeShown[] =>
  [...world.all(alerts)]
    .flatMap((alert) => (matches(pattern, alert.id) ? showEpisodes(alert) : []))
    .toSorted((a, b) => b.since - a.since || (a.id < b.id ? -1 : 1))
    .slice(0, limit);

export const showSilences = (world: World): readonly SilenceShown[] =>
  Array.from(world.all(silences), ({ id, row: { until, because, by } }) => ({ pattern: id, until, because, by })).toSorted(
    (a, b) => (a.pattern < b.pattern ? -1 : 1),
  );
