/** What a recovery would keep and what may be lost, in words. */
import type { FolderReport } from "@aether/node/internal/cluster/recovery/recover-folder";
import { momentText } from "../../base/terminal/moment.ts";
import { isLoopback, parseAddress } from "@aether/core/internal/kernel/address";
import { humanDuration } from "../../base/terminal/table.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** Entries of the uncommitted end that are told of one by one. */
const shownMax = 10;
const range = (from: number, to: number): string => (from === to ? `entry ${from}` : `entries ${from} to ${to}`);

/** The range of entries that were committed but are not on this disk, or null. */
export const surelyLost = (r: FolderReport): { readonly from: number; readonly to: number } | null =>
  r.committedAnywhere > r.upTo ? { from: r.upTo + 1, to: r.committedAnywhere } : null;

export const volumeNameIn = ({ inventory }: FolderReport, id: string): string => inventory?.volumeNames?.[id] ?? id;

/** What `-o json` says of every recovery. */
export function summariseRecovery(report: FolderReport) {
  const { cluster, node, member, first, committed, upTo, tail } = report;
  const identity = { name: cluster.name, id: cluster.id, oldId: cluster.old, node, member: member.id, oldMember: member.old };
  return { ...identity, first, committed, upTo, surelyLost: surelyLost(report), tail };
}

/** The report with the lines of a `plan`, and then the notes. A program reads one line of JSON, so it gets these on stderr. */
export function printReport(
  call: Invocation,
  shell: Shell,
  report: FolderReport,
  seen: RecoveryEnvironment,
  plan: readonly string[] = [],
): void {
  const heading = `cluster ${report.cluster.name} (${report.cluster.old.slice(0, 8)}…) from the disk of ${report.node}:\n`;
  const text = heading + reportText(report, Date.now()) + plan.map((line) => `  ${printable(line)}\n`).join("");
  if (call.output === "json") shell.err(text);
  else shell.out(text);
  const answers = seen.answers.filter(({ node }) => node !== report.node);
  for (const note of recoveryNotes(report, { ...seen, answers })) shell.err(`  note: ${note}\n`);
}

/** Several lines, each with its own beginning; `now` in Unix milliseconds. */
export function reportText(r: FolderReport, now: number): string {
  const lines: (readonly [string, string])[] = [
    [
      "kept",
      `${range(r.first, r.upTo)}; the newest was written ${ago(r.at, now)}${r.verdict === "clean" ? "" : ", a torn end was dropped"}`,
    ],
    ["committed", `known to be, up to entry ${r.committed}`],
    ["may not be", tailText(r)],
    ["lost", lostText(r)],
    ["goes on", `${r.node} alone, as member ${r.member.id} of cluster ${r.cluster.id}`],
    ["ends", othersText(r)],
  ];
  const room = Math.max(...lines.map(([title]) => title.length));
  return lines.map(([title, text]) => `  ${title.padEnd(room)}  ${text}\n`).join("");
}

export interface RecoveryEnvironment {
  /** Other members that answer, as far as their logs reach. */
  readonly answers: readonly { readonly node: string; readonly member: number; readonly last: number }[];
  /** Others whose data folders of the old cluster are on this computer. */
  readonly disksHere: readonly { readonly name: string; readonly member: number }[];
  /** The disk was named by its path, and this computer knows nothing of its cluster. */
  readonly isForeign: boolean;
}

/** What should make somebody hesitate who is about to end a cluster. */
export function recoveryNotes(
  r: Pick<FolderReport, "node" | "member" | "upTo" | "voters" | "others">,
  s: RecoveryEnvironment,
): readonly string[] {
  const notes = s.answers
    .filter(({ last }) => last > r.upTo)
    .map(({ node, last }) => `${node} answers, and its log reaches to entry ${last}: its disk may hold more than this one`);
  const startable = new Set([r.member.old, ...s.answers.map(({ member }) => member), ...s.disksHere.map(({ member }) => member)]);
  if (r.voters.filter((voter) => startable.has(voter)).length > r.voters.length / 2 && r.voters.length > 1) {
    const names = [...new Set([r.node, ...s.answers.map(({ node }) => node), ...s.disksHere.map(({ name }) => name)])].toSorted();
    notes.push(
      `${names.join(", ")} are a quorum, and they or their disks are here: aether cluster start may bring the cluster back, with nothing lost`,
    );
  }
  const local = r.others.filter(({ address }) => isLoopback(parseAddress(address ?? "")?.host ?? ""));
  if (s.isForeign && local.length > 0) {
    const names = local.map(({ name }) => name).join(", ");
    notes.push(
      `${names} ran on the computer that this disk is of: make sure that they do not run there any more, it cannot be seen from here`,
    );
  }
  return notes;
}

function ago(at: number, now: number): string {
  const time = momentText(at);
  return now > at ? `${time}, ${humanDuration(now - at)} ago` : time;
}

/**
 * Describes the entries that this disk has but does not know to be committed. If the cluster committed entries at those indexes, they are
 * usually the same ones, but a leader that was cut off may have held different ones.
 */
function tailText({ committed, committedAnywhere, upTo, tail }: FolderReport): string {
  if (upTo === committed) return "nothing: all that is kept was committed";
  const shown = tail.slice(-shownMax).map(({ index, cause, things, actor }) => {
    const about = things.length === 0 ? "" : ` ${things.join(" ")}`;
    return `${index} ${cause}${about}${actor === "" ? "" : ` by ${actor}`}`;
  });
  const more = upTo - committed - shown.length;
  const earlier = more === 0 ? "" : `${more} earlier; `;
  const known = Math.min(committedAnywhere, upTo);
  const elsewhere =
    known > committed
      ? `; entries of the numbers up to ${known} were committed, and this disk cannot tell whether they were these`
      : "";
  return `${range(committed + 1, upTo)}: this disk was never told that they were, and they are kept: ${earlier}${shown.join("; ")}${elsewhere}`;
}

function lostText(r: FolderReport): string {
  const lost = surelyLost(r);
  const above = `whatever the old cluster committed above entry ${r.upTo}`;
  if (lost === null) return `${above}: nothing on this disk says that there was anything, or that there was not`;
  return `${range(lost.from, lost.to)}: they were committed, and are not on this disk; and ${above}`;
}

function othersText({ cluster, others }: FolderReport): string {
  const names = others.map(({ name, member }) => `${name} (member ${member})`).join(", ");
  return `cluster ${cluster.old}; ${names === "" ? "no other node is in it" : `${names} cannot come back`}`;
}
