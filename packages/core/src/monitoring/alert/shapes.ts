/** Alerts as the API shows them. */
import * as Schema from "effect/Schema";
import { NullOr, String as Text, Struct } from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { Effect, Remedy, Resolution, statement } from "./events.ts";
import { Severity } from "../../kernel/finding-shapes.ts";

/** What it is about. Null for an overflow. */
export const Thing = NullOr(Struct({ noun: Text, id: Text }));

/** `arguments` are the words of `command`, the program first. */
export const RemedyShown = named("Remedy", Struct({ ...Remedy.fields, arguments: Schema.Array(Text) }));
export type RemedyShown = typeof RemedyShown.Type;

/** As in `GET /v1/findings`. */
export const findingFields = {
  onset: Schema.optionalKey(Count),
  effect: Schema.optionalKey(Effect),
  origin: Schema.optionalKey(Text),
  remedies: Schema.optionalKey(Schema.Array(RemedyShown)),
};

const times = {
  since: Count,
  acknowledged: NullOr(Struct({ by: Text, at: Count, note: Text })),
  resolved: NullOr(Struct({ at: Count, why: Resolution })),
};

export const AlertShown = named(
  "Alert",
  Struct({
    id: Text,
    rule: Text,
    subject: Text,
    thing: Thing,
    state: Schema.Literals(["firing", "resolved"]),
    ...statement,
    ...times,
    ...findingFields,
    silenced: Schema.Boolean,
    /** It has come and gone often, and is now resolved only after a longer quiet. */
    flapping: Schema.Boolean,
    /** 1, or the number of an overflow's subjects. */
    count: Count,
  }),
);
export type AlertShown = typeof AlertShown.Type;

/** `severity` is its highest. */
export const EpisodeShown = named("AlertEpisode", Struct({ id: Text, severity: Severity, summary: Text, ...times }));
export type EpisodeShown = typeof EpisodeShown.Type;

export const SilenceShown = named("Silence", Struct({ pattern: Text, until: Count, because: Text, by: Text }));
export type SilenceShown = typeof SilenceShown.Type;

export const AlertDetail = named(
  "AlertDetail",
  Struct({
    ...AlertShown.fields,
    subjects: Schema.Array(Text),
    episodes: Schema.Array(EpisodeShown),
    silences: Schema.Array(SilenceShown),
  }),
);
export type AlertDetail = typeof AlertDetail.Type;

export const AlertList = named("Alerts", Struct({ index: Count, alerts: Schema.Array(AlertShown) }));
export type AlertList = typeof AlertList.Type;

export const AlertHistory = named("AlertHistory", Struct({ index: Count, episodes: Schema.Array(EpisodeShown) }));
export type AlertHistory = typeof AlertHistory.Type;

export const SilenceList = named("Silences", Struct({ index: Count, silences: Schema.Array(SilenceShown) }));
export type SilenceList = typeof SilenceList.Type;
