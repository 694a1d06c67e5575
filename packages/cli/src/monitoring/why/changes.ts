/** `aether diff --from TIME [--to TIME]`. */
import type { ChangedThing, Changes } from "@aether/core/internal/monitoring/changes/shapes";
import { releaseTitle } from "@aether/core/internal/workloads/names/words";
import { clientOf } from "../../base/context/api.ts";
import { withStaleReads } from "../../base/context/stale-reads.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { momentText, parseMoment } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { withConnection } from "../../base/context/connection.ts";

/** The member replays the log up to both moments before it answers. */
const waitMs = 120_000;

export const showChanges: Run = (call, shell) => {
  const from = parseTime(call, "from", "start");
  if (from === undefined) throw usage("--to needs --from", "such as: aether diff --from 2h --to 1h");
  const to = call.text("to") === "now" ? undefined : parseTime(call, "to", "end");
  return withConnection(call, shell, async ({ api }) => {
    const answer = await clientOf(withStaleReads(api, shell)).why.changes({ query: { from, to }, timeoutMs: waitMs });
    if (answer.isCompacted)
      shell.err(
        `note: the log before ${momentText(answer.from.at)} is compacted, so the comparison begins there; ` +
          "for earlier states see: aether backup list\n",
      );
    printResult(call, shell, answer, formatChanges(answer, from).map(printable).join("\n"));
    return answer.count > 0 ? exit.differs : exit.done;
  });
};

function parseTime(call: Invocation, flag: string, ofSecond: "start" | "end"): number | undefined {
  const text = call.text(flag);
  const time = text === undefined ? undefined : parseMoment(text, Date.now(), ofSecond);
  if (time === null) throw usage(`--${flag} ${printable(text ?? "")} is no time`, "write 10m, 2d or '2026-11-21 12:00' (UTC)");
  return time === undefined ? time : Math.max(0, time);
}

const signs = { add: "+", change: "~", remove: "-" };
/** Where the log's word for a noun is not the one that people use. */
const nounWords: Readonly<Record<string, string>> = {
  "app-service": "service",
  agent: "node",
  node: "member",
  routing: "routes of",
};

/** `from` is the last entry before `askedFrom`, and may be much older. It is later only where the log begins later. */
export function formatChanges({ from, to, changes, count }: Changes, askedFrom: number): readonly string[] {
  const start = Math.max(from.at, askedFrom);
  const range = `from ${momentText(start)} (entry ${from.index}) to ${momentText(Math.max(start, to.at))} (entry ${to.index})`;
  const cut = count > changes.length ? `; the first ${changes.length} are shown, so choose a shorter range` : "";
  return [...changes.flatMap(formatThing), `${count === 0 ? "no changes" : counted(count, "change")} ${range}${cut}`];
}

function formatThing({ noun, name, action, keys, keyCount, last }: ChangedThing): readonly string[] {
  const commit = last?.commit == null ? "" : `, commit ${last.commit.slice(0, 7)}`;
  const author = last === null ? "" : `  (by ${last.by}${commit}, ${momentText(last.at)}, entry ${last.index})`;
  const lines = keys.map(({ key, before, after }) => {
    if (action === "add") return `${key} = ${after}`;
    // Two values that are not shown look alike.
    return before === after ? `${key}: changed ${after}` : `${key}: ${before ?? "(none)"} -> ${after ?? "(none)"}`;
  });
  const rest = keyCount > keys.length ? [`and ${counted(keyCount - keys.length, "more key")}`] : [];
  const title = noun === "deployment" ? releaseTitle(name) : `${nounWords[noun] ?? noun} ${name}`;
  return [`${signs[action]} ${title}${author}`, ...[...lines, ...rest].map((line) => `    ${line}`)];
}
