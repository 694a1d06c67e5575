/** `aether alert list|show|history|ack` and `aether alert silence …`. */
import { asPattern, matches } from "@aether/core/internal/monitoring/alert/names";
import type { AlertShown, EpisodeShown, SilenceShown } from "@aether/core/internal/monitoring/alert/shapes";
import type { Why } from "@aether/core/internal/monitoring/why/shapes";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Paint, Shell } from "../../base/terminal/shell.ts";
import { readQuery } from "../../base/terminal/stale.ts";
import { parseSpanFlag } from "../../base/terminal/span.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { formatWhy } from "../why/why-text.ts";
import { hinted, nearAlert, nearRule } from "./near-names.ts";
import { withAlerts } from "./with-alerts.ts";
import type { Remedy } from "@aether/core/internal/kernel/remedy";
import { orderByEffect } from "@aether/core/internal/monitoring/finding/order";

export const paintSeverity = (severity: string, paint: Paint): string =>
  paint(severity === "critical" ? "red" : "yellow", severity);

export const remediesOf = ({ next, remedies }: Pick<AlertShown, "next" | "remedies">): readonly Remedy[] => remedies ?? [next];

const ago = (at: number): string => spanText(Math.max(0, Date.now() - at));

function stateText({ state, silenced, acknowledged, flapping }: AlertShown): string {
  if (state === "resolved") return state;
  if (silenced) return "silenced";
  if (acknowledged !== null) return "acknowledged";
  return flapping ? "flapping" : "firing";
}

const table = <Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  call: Invocation,
  shell: Shell,
  ifNone: string,
): string => (rows.length === 0 ? ifNone : renderTable(columns, rows, call.output === "wide", shell.columns).trimEnd());

export const list = withAlerts(async (api, call, shell) => {
  const answer = await clientOf(api).alerts.list({ query: readQuery(call) });
  const columns: readonly Column<AlertShown>[] = [
    { title: "ALERT", cell: ({ id }) => printable(id) },
    { title: "SEVERITY", cell: ({ severity }) => paintSeverity(severity, shell.paint) },
    { title: "STATE", cell: stateText, spare: 1 },
    { title: "FOR", cell: ({ since }) => ago(since), spare: 2 },
    { title: "WHAT", cell: ({ summary }) => printable(summary), long: "wrap", narrowsFirst: true },
    { title: "NEXT", cell: ({ next }) => printable(next.command), wide: true },
  ];
  const rows = orderByEffect(answer.alerts).toSorted((a, b) => Number(a.silenced) - Number(b.silenced));
  printResult(call, shell, answer, table(columns, rows, call, shell, "no alert fires"));
  return exit.done;
});

/** What is added to the time of a resolution, by its cause. */
const endings = { well: "", gone: " (its subject is gone)", rule: " (its rule is off)" };

/** An episode is one time that an alert fired. */
const lasted = ({ since, resolved }: EpisodeShown): string =>
  resolved === null ? "still fires" : spanText(Math.max(0, resolved.at - since));

export const show = withAlerts(async (api, call, shell) => {
  const alert = await resolveAlertId(api, call)
    .then((id) => clientOf(api).alerts.get(id, { query: readQuery(call) }))
    .catch(hinted(() => nearAlert(api, parsePattern(call))));
  const { id, severity, summary, onset = alert.since, resolved, acknowledged, subjects, silences, episodes, flapping } = alert;
  const note = (text: string): string => (text === "" ? "" : `: ${text}`);
  const facts = [
    ["what", summary],
    ["since", `${momentText(onset)} (${ago(onset)} ago)`],
    ...(resolved === null
      ? remediesOf(alert).flatMap(({ when, command, cost }, place) => [
          [place === 0 ? "next" : "or", `${when}: ${command}`],
          ...(cost === undefined ? [] : [["it costs", cost.text]]),
        ])
      : [["resolved", `${momentText(resolved.at)}${endings[resolved.why]}`]]),
    ...(subjects.length === 0 ? [] : [["subjects", subjects.join(", ")]]),
    ...(acknowledged === null
      ? []
      : [["acknowledged", `by ${acknowledged.by} at ${momentText(acknowledged.at)}${note(acknowledged.note)}`]]),
    ...silences.map(({ pattern, until, by, because }) => [
      "silenced",
      `${pattern} by ${by} until ${momentText(until)}${note(because)}`,
    ]),
    ...(flapping ? [["flapping", "it has come and gone often, so it is resolved only after a longer quiet"]] : []),
    ...episodes
      .slice(1)
      .map((episode) => ["before", `${momentText(episode.since)}, ${episode.severity}, for ${lasted(episode)}`]),
  ];
  const lines = facts.map(([name = "", text = ""]) => `${name.padEnd(14)}${printable(text)}`);
  const why = resolved === null ? await explainAlert(api, call, id) : undefined;
  const chain = why === undefined ? [] : ["", ...formatWhy(why, shell.paint)];
  printResult(
    call,
    shell,
    { ...alert, ...(why && { why }) },
    [`${printable(id)}   ${paintSeverity(severity, shell.paint)}   ${stateText(alert)}`, ...lines, ...chain].join("\n"),
  );
  return exit.done;
});

/** Undefined if the member is older than `aether why` or too busy, or has nothing to add to the alert's own words. */
async function explainAlert(api: Api, call: Invocation, id: string): Promise<Why | undefined> {
  try {
    const why = await clientOf(api).why.explain({ query: { thing: `alert/${id}`, ...readQuery(call) } });
    return why.chain.length > 1 || why.coincidences.length > 0 ? why : undefined;
  } catch (error) {
    if (error instanceof Failure) return undefined;
    throw error;
  }
}

export const history = withAlerts(async (api, call, shell) => {
  const query = { pattern: call.args["alert"] ?? "*", limit: call.integer("limit") ?? 100, ...readQuery(call) };
  const answer = await clientOf(api).alerts.history({ query });
  const columns: readonly Column<EpisodeShown>[] = [
    { title: "SINCE", cell: ({ since }) => momentText(since) },
    { title: "LASTED", cell: lasted },
    { title: "ALERT", cell: ({ id }) => printable(id) },
    { title: "SEVERITY", cell: ({ severity }) => paintSeverity(severity, shell.paint), spare: 1 },
    { title: "ACKNOWLEDGED", cell: ({ acknowledged }) => acknowledged?.by ?? "-", wide: true },
    { title: "WHAT", cell: ({ summary }) => printable(summary), long: "cut" },
  ];
  printResult(call, shell, answer, table(columns, answer.episodes, call, shell, "no such alert has fired within a week"));
  if (answer.episodes.length === 0) await noteNearRule(api, asPattern(call.args["alert"] ?? "*"), shell);
  return exit.done;
});

export const ack = withAlerts(async (api, call, shell) => {
  const options = once({ body: { note: call.text("reason") ?? "" } });
  const { answer, index } = await clientOf(api)
    .alerts.acknowledge(parsePattern(call), options)
    .catch(hinted(() => nearAlert(api, parsePattern(call))));
  printResult(call, shell, { ...answer, index }, `acknowledged ${printable(someOf(answer.alerts, 5))}`);
  return exit.done;
});

export const silence = withAlerts(async (api, call, shell) => {
  const forMs = parseSpanFlag("for", call.text("for") ?? "1h", 30 * 86_400_000);
  const pattern = parsePattern(call);
  const body = { forMs, because: call.text("reason") ?? "" };
  const { answer, index } = await clientOf(api).alerts.silence(pattern, once({ body }));
  const words = `${pattern} is silenced until ${momentText(answer.until)} UTC; it matches ${counted(answer.alerts.length, "alert")} now`;
  printResult(call, shell, { pattern, ...answer, index }, words);
  if (answer.alerts.length === 0) await noteNearRule(api, pattern, shell);
  return exit.done;
});

export const unsilence = withAlerts(async (api, call, shell) => {
  const pattern = parsePattern(call);
  const { index } = await clientOf(api).alerts.unsilence(pattern, once());
  printResult(call, shell, { pattern, index }, `the silence of ${pattern} has ended`);
  return exit.done;
});

export const silences = withAlerts(async (api, call, shell) => {
  const answer = await clientOf(api).alerts.silences({ query: readQuery(call) });
  const columns: readonly Column<SilenceShown>[] = [
    { title: "ALERTS", cell: ({ pattern }) => pattern },
    { title: "UNTIL", cell: ({ until }) => momentText(until) },
    { title: "BY", cell: ({ by }) => by },
    { title: "BECAUSE", cell: ({ because }) => printable(because), long: "wrap" },
  ];
  printResult(call, shell, answer, table(columns, answer.silences, call, shell, "nothing is silenced"));
  return exit.done;
});

function parsePattern(call: Invocation): string {
  const pattern = asPattern(call.arg("alert"));
  if (/^[a-z0-9*-]{1,40}:[!-~]{1,256}$/.test(pattern)) return pattern;
  throw usage(
    `"${printable(call.arg("alert").slice(0, 60))}" names no alerts`,
    "write RULE or RULE:SUBJECT, such as disk:box7; see: aether alert list",
  );
}

/** The one alert that is meant. Resolved ones count only when none fires. */
async function resolveAlertId(api: Api, call: Invocation): Promise<string> {
  const pattern = parsePattern(call);
  if (!pattern.includes("*")) return pattern;
  const { alerts } = await clientOf(api).alerts.list({ query: readQuery(call) });
  const firing = alerts.filter(({ id }) => matches(pattern, id));
  const query = { pattern, ...readQuery(call) };
  const found = firing.length > 0 ? firing : (await clientOf(api).alerts.history({ query })).episodes;
  const ids = [...new Set(found.map(({ id }) => id))];
  const [first] = ids;
  if (first === undefined)
    throw new Failure(exit.notFound, `no alert matches ${pattern}, now or within a week`, "see: aether alert list");
  if (ids.length > 1)
    throw usage(`several alerts match: ${printable(someOf(ids, 10))}`, `name one, as in: aether alert show ${printable(first)}`);
  return first;
}

async function noteNearRule(api: Api, pattern: string, shell: Shell): Promise<void> {
  const hint = await nearRule(api, pattern);
  if (hint !== undefined) shell.err(`note: there is no such rule; ${hint}\n`);
}
