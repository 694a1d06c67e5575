/** Reads files of a backup. A job gives a node the repository's secrets, and a stream brings the files from that node. */
import { text } from "node:stream/consumers";
import { formatBackupPath, parseBackupPath } from "@aether/core/internal/storage/job/backup-path";
import { awaitsReaderStep, leftOutCode } from "@aether/core/internal/storage/job/limits";
import { parentOf } from "@aether/core/internal/storage/job/state";
import type { BackupRequest } from "@aether/core/internal/workloads/exec/routes";
import { channels } from "@aether/node/internal/agent/workloads/streams/stream-end";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { openStream } from "../../workloads/exec/stream.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { followJob, requestJob, requireSuccess, type Session } from "./api.ts";
import type { BackupChoice } from "./choose.ts";

/** The path as rows and listings write it. "" is the top of the volume. */
export function checkedPath(given: string): string {
  const bytes = parseBackupPath(given);
  if (bytes !== null) return formatBackupPath(bytes);
  throw usage(
    `${JSON.stringify(given.slice(0, 60))} leads out of the volume`,
    "write the path from the top of the volume, without ..",
  );
}

/** The bytes that the node sends. It throws at their end if the node has failed. `onLeftOut` gets a line for each file that an archive lacks. */
export async function* readBackup(
  session: Session,
  { volume, from, backup, shownId, disk }: Omit<BackupChoice, "what">,
  request: Pick<BackupRequest, "action" | "path">,
  onLeftOut?: (lines: readonly string[]) => void,
): AsyncGenerator<Buffer> {
  const { api, call, context } = session;
  const id = await requestJob(api, volume, { kind: "read", from, backup, ...(disk !== undefined && { disk }) });
  const job = await followJob(session, id, undefined, ({ progress }) => progress?.step === awaitsReaderStep);
  if (job.endedAt !== null) requireSuccess(job);

  const target = { workload: volume.split(".")[0] ?? "", name: volume, node: job.node ?? "" };
  const stream = await openStream(context, target, { t: "backup", job: id, ...request });
  const ended = Promise.all([stream.exited, text(stream.stderr), stream.end.transmit(channels.stdin, [])]);
  // A broken stream is reported below, when its bytes have been read.
  ended.catch(() => undefined);
  try {
    yield* stream.stdout as AsyncIterable<Buffer>;
  } finally {
    // The job would wait for a caller that has had enough.
    if (!stream.stdout.readableEnded) stream.end.abort();
  }
  const [code, message] = await ended;
  if (code === 0) return;
  if (code === leftOutCode && onLeftOut !== undefined) return onLeftOut(message.split("\n").map((line) => printable(line)));
  if (disk !== undefined) throw guestFilesFailure(code, printable(message), nameFor(call, parentOf(from)), shownId);
  const source = from === volume ? "" : ` --from-volume ${nameFor(call, from)}`;
  if (code === exit.notFound)
    throw new Failure(
      code,
      printable(message),
      `see: aether volume backup show ${nameFor(call, volume)} --backup ${shownId}${source}`,
    );
  throw new Failure(
    exit.failed,
    `${target.node} could not read the backup: ${printable(message)}`,
    `see: aether volume backup verify ${nameFor(call, volume)}`,
  );
}

function guestFilesFailure(code: number, message: string, name: string, backup: string): Failure {
  if (code === exit.notFound) return new Failure(code, message, `see: aether workload backup show ${name} --backup ${backup}`);
  return new Failure(exit.failed, message, `the guest itself can read all its files: aether workload restore ${name} --as NAME`);
}
