/**
 * Finds the last commit up to a time, by pg_waldump. A replay stops after that record.
 *
 * `recovery_target_time` would not do. It fails if no later commit exists, and it stops only before the next commit, so it would replay a
 * DROP DATABASE, which removes the files first.
 */
import type { Stage } from "../engine.ts";
import { awaitEnd } from "../await-end.ts";
import { linesOf } from "../program-output.ts";
import { explainEnd, startProgram } from "./programs.ts";
import { formatLsn, parseLsn, segmentStart, walFolder, type Stretch } from "./wal.ts";

/** `last`: where the last commit up to the time begins, if the scan has met one. */
type Scan = { readonly last: number | undefined } | { readonly fault: string };

export const damaged = "the database's log is damaged or incomplete";

/** The name of a prepared transaction comes before its time, and may be any text. */
const recordPattern =
  /lsn: (\S+), prev \S+, desc: (?:(?:COMMIT|ABORT)(?:_PREPARED \d+:)?|PREPARE gid .*:) (\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{6})/;
/** A commit's line can list thousands of files after its time. */
const lineCharsMax = 512;

/** `stretches` are the log after the base backup, oldest first. Undefined: it has no commit up to that time. */
export async function findLastCommit(stage: Stage, stretches: readonly Stretch[], segmentBytes: number, at: number) {
  for (const stretch of stretches.toReversed()) {
    // The log ends soon after the time, so the scan begins near its end, and goes further back only if it must.
    for (let backBytes = 1, from = stretch.to; from > stretch.from; backBytes = 4 * Math.max(backBytes, segmentBytes)) {
      from = Math.max(stretch.from, segmentStart(stretch.to - backBytes, segmentBytes));
      const scan = await scanCommits(stage, { ...stretch, from }, at);
      if ("last" in scan && scan.last !== undefined) return scan.last;
      // A scan also fails if no record begins in its range, so only the widest one proves damage.
      if ("fault" in scan && from === stretch.from) throw new Error(`${damaged}: ${scan.fault}`);
    }
  }
  return undefined;
}

async function scanCommits(stage: Stage, { timeline, from, to }: Stretch, at: number): Promise<Scan> {
  const range = [`--timeline=${timeline}`, `--start=${formatLsn(from)}`, `--end=${formatLsn(to)}`];
  const command = ["pg_waldump", "--rmgr=Transaction", `--path=${stage.folder.inside}/${walFolder}`, ...range];
  const execution = await startProgram(stage, ["sh", "-c", cutLines, "sh", String(lineCharsMax), ...command]);
  execution.stdin.end();
  const ended = awaitEnd(execution, stage.signal);
  ended.catch(() => undefined);
  // A quick mistake is committed within the millisecond in which it began, so the microseconds count.
  const limit = new Date(at).toISOString().replace("T", " ").replace("Z", "000");
  let last: number | undefined;
  let isPast = false;
  let isWhole = false;
  for await (const line of linesOf(execution.stdout)) {
    isWhole = line === "whole";
    const [, lsn, time = ""] = recordPattern.exec(line) ?? [];
    if (lsn === undefined || isPast) continue;
    isPast = time > limit;
    if (!isPast) last = parseLsn(lsn);
  }
  const end = await ended;
  // What follows the first later commit is not replayed, so damage there does not matter.
  return isWhole || isPast ? { last } : { fault: explainEnd(end) };
}

const cutLines = 'chars=$1; shift; { TZ=UTC0 LC_ALL=C "$@" && echo whole; } | cut -c "1-$chars"';
