/** A git source, for people. */
import type { Commit, Summary } from "@aether/core/internal/sources/git-source/events";
import type { GitSourceShown } from "@aether/core/internal/sources/git-source/show";
import { explainWait } from "@aether/core/internal/sources/git-source/volume-reasons";
import { formatLastLines } from "../../base/placement/last-lines.ts";
import { counted } from "../../base/terminal/counted.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { humanDuration } from "../../base/terminal/table.ts";

type Block = readonly [label: string, ...lines: string[]];

const marks: Readonly<Record<string, string>> = { add: "+", remove: "-" };
const endings: Readonly<Record<string, string>> = { own: ": it is the source's now", disown: ": it stays, without an owner" };

export const shortId = ({ id }: Commit): string => id.slice(0, 12);
const commitText = (commit: Commit): string =>
  `${shortId(commit)} ${commit.subject} (${commit.author}${commit.signer === null ? "" : `, signed by ${commit.signer}`})`;

function planLines({ count, changes, notes }: Summary, most: number): readonly string[] {
  const shown = changes
    .slice(0, most)
    .map(({ kind, name, action }) => `${marks[action] ?? "~"} ${kind} ${name}${endings[action] ?? ""}`);
  return [
    ...shown,
    ...(count > shown.length ? [`and ${count - shown.length} more`] : []),
    ...notes.map((note) => `note: ${note}`),
  ];
}

export const waitingLines = (waiting: NonNullable<GitSourceShown["waiting"]>): readonly string[] => [
  commitText(waiting.commit),
  ...explainWait(waiting),
  ...planLines(waiting.plan, Infinity),
];

export function statusText(source: GitSourceShown): string {
  const { name, state, spec, objects, owner } = source;
  const manner = [
    `every ${humanDuration(spec.intervalMs)}`,
    spec.prune ? "prunes" : [],
    spec.prune && spec.pruneServing === true ? "also what serves" : [],
    spec.signers ? "signed commits only" : [],
  ];
  const blocks: readonly Block[] = [
    ["repository", `${spec.url}, ${spec.ref}: ${spec.paths.join(" ")}`, manner.flat().join(", ")],
    ...obstacleBlocks(source),
    ...appliedBlocks(source),
    ["owner", `${owner}, of ${counted(objects, "object")}`],
    ...driftBlocks(source),
  ];
  const lines = blocks.flatMap(([label, ...texts]) => texts.map((text, at) => `  ${(at === 0 ? label : "").padEnd(12)}${text}`));
  return [`git source ${name}: ${state}`, ...lines].map(printable).join("\n");
}

function obstacleBlocks({
  name,
  state,
  reason,
  suspended,
  fetchFault,
  refused,
  waiting,
  statusFault,
}: GitSourceShown): readonly Block[] {
  const blocks: Block[] = [];
  if (state === "stopped") blocks.push(["stopped", reason, `to follow it again: aether git resume ${name}`]);
  else if (suspended !== null) {
    const until = suspended.until === null ? "it is resumed" : `${momentText(suspended.until)} UTC`;
    blocks.push(["suspended", `by ${suspended.by} at ${momentText(suspended.at)} UTC, until ${until}`, suspended.reason]);
  }
  if (fetchFault !== null) blocks.push(["fetch", `fails since ${momentText(fetchFault.since)} UTC`, fetchFault.text]);
  if (refused !== null)
    blocks.push([
      "refused",
      commitText(refused.commit),
      ...refused.faults.flatMap(({ message, hint }) => (hint === "" ? message : [message, `  ${hint}`])),
    ]);
  if (waiting !== null) {
    const next =
      waiting.approvedBy === null
        ? `to approve: aether git approve ${name} --digest ${waiting.digest}`
        : `approved by ${waiting.approvedBy}`;
    blocks.push(["waiting", ...waitingLines(waiting), next]);
  }
  if (statusFault !== null) blocks.push(["forge", statusFault.text]);
  return blocks;
}

function appliedBlocks({ applied, held }: GitSourceShown): readonly Block[] {
  if (applied === null) return [["applied", "no commit yet"]];
  const { commit, at, index, plan, health, reason } = applied;
  const kept = plan.unlisted === 0 ? [] : [`kept: ${counted(plan.unlisted, "object")} that no file has; --prune removes such`];
  const retry = held.length === 0 ? [] : ["to try the same again, change a comment in that file"];
  return [
    [
      "applied",
      commitText(commit),
      `${counted(plan.count, "change")} at ${momentText(at)} UTC, in entry ${index}`,
      ...planLines(plan, 10),
      ...kept,
    ],
    ["health", reason === "" || held.length > 0 ? health : `${health}: ${reason}`],
    ["log", ...formatLastLines(applied.lastLines)],
    ["held", ...held.map(({ object, reason: why }) => `${object}, until its file changes: ${why}`), ...retry],
  ];
}

function driftBlocks({ name, drift, drifted }: GitSourceShown): readonly Block[] {
  if (drifted === 0) return [["drift", "none"]];
  const lines = drift.map(({ object, by, at, command }) => `${object}, by ${by} at ${momentText(at)} UTC (${command})`);
  const more = drifted > lines.length ? [`and ${drifted - lines.length} more`] : [];
  return [["drift", ...lines, ...more, `to keep it: aether git patch ${name} | git apply`]];
}
