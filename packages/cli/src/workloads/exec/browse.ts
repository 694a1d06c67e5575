/** `aether workload browse`: what takes the room in a volume, and its deletion. The node does both, so the instance need not run. */
import { text } from "node:stream/consumers";
import { posix } from "node:path";
import { channels } from "@aether/node/internal/agent/workloads/streams/stream-end";
import { bytesText } from "../../base/nodes/profile.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { noteIfSlow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { awaitRemoteSuccess, remotePattern } from "./cp.ts";
import { findCopied } from "./instances.ts";
import { openStream } from "./stream.ts";

interface Entry {
  readonly name: string;
  /** On the disk, with all that is in it. */
  readonly bytes: number;
}

type Remote = Awaited<ReturnType<typeof findCopied>>;

const columns: readonly Column<Entry>[] = [
  { title: "size", right: true, cell: ({ bytes }) => bytesText(bytes) },
  { title: "name", cell: ({ name }) => printable(name) },
];

export const run: Run = async (call, shell) => {
  const [, workload, path] = remotePattern.exec(call.arg("path")) ?? [];
  if (workload === undefined || path === undefined)
    throw usage("the path must be WORKLOAD:PATH", "for example: aether workload browse web:/uploads");
  const remote = await findCopied(call, shell, workload);
  const { name: instance, node } = remote.instance;
  const { bytes, entries } = await noteIfSlow(shell, "measuring …", askNode(remote, path, false));
  const summary = `${printable(path)} of ${instance} on ${node}, ${bytesText(bytes)}`;
  const deletes = call.switched("delete");
  if (deletes) {
    await confirmByName(shell, `This deletes ${summary}`, nameFor(call, workload), call.switched("yes"));
    await noteIfSlow(shell, "deleting …", askNode(remote, path, true));
  }
  const listing = entries.length === 0 ? summary : `${summary}:\n${renderTable(columns, entries).trimEnd()}`;
  printResult(call, shell, { instance, node, path, bytes, entries, deleted: deletes }, deletes ? `deleted ${summary}` : listing);
  return exit.done;
};

/** The entries come with the largest first. */
async function askNode({ context, instance }: Remote, path: string, deletes: boolean) {
  const stream = await openStream(context, instance, { t: "files", placement: instance.name, path, atRest: true, deletes });
  const success = awaitRemoteSuccess(stream, { ...instance, atRest: true });
  const [printed] = await Promise.all([text(stream.stdout), stream.end.transmit(channels.stdin, []), success]);
  const lines = [...printed.matchAll(/(\d+)\t([^\0]*)\0/g)];
  const entries = lines.map(([, bytes, name = ""]): Entry => ({ name: posix.basename(name), bytes: Number(bytes) }));
  const whole = entries.pop();
  return { bytes: whole?.bytes ?? 0, entries: entries.toSorted((a, b) => b.bytes - a.bytes) };
}
