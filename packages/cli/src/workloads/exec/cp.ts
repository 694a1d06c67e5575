/** `aether workload cp`: a tar archive through a stream. The receiving side unpacks it beside the target, and renames when all has arrived. */
import { existsSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { channels } from "@aether/node/internal/agent/workloads/streams/stream-end";
import { bytesText } from "../../base/nodes/profile.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { findCopied } from "./instances.ts";
import { pack, type Tally } from "./pack.ts";
import { openStream, type Stream } from "./stream.ts";
import { BadArchive } from "@aether/node/internal/host/tar";
import { ownerName } from "@aether/core/internal/workloads/names/words";
import { moveInto, unpack } from "./unpack.ts";

type Remote = Awaited<ReturnType<typeof findCopied>> & { readonly path: string };

export const remotePattern = /^([a-z0-9][a-z0-9.-]*):(.*)$/s;
const messageCharsMax = 1_000;

export const run: Run = async (call, shell) => {
  const source = call.arg("source");
  const target = call.arg("target");
  const from = remotePattern.exec(source);
  const to = remotePattern.exec(target);
  if ((from === null) === (to === null))
    throw usage("exactly one of SOURCE and TARGET must be WORKLOAD:PATH", "write ./ before a local name that has a colon");
  if (source === "-" || target === "-")
    throw usage("cp does not use standard input or output", "for a pipe: aether exec WORKLOAD -- cat FILE");
  const [, workload = "", path = ""] = from ?? to ?? [];
  const remote = { ...(await findCopied(call, shell, workload)), path };
  const tally: Tally = { files: 0, bytes: 0, skipped: [] };
  const progress = follow(shell);
  const timer = setInterval(
    () => progress.inform(bytesText(tally.bytes) + (tally.total ? ` of ${bytesText(tally.total)}` : "")),
    shell.errIsTerminal ? 200 : 5_000,
  );
  try {
    await (from === null ? upload(source, remote, tally) : download(remote, target, tally));
  } catch (error) {
    if (error instanceof Failure || !(error instanceof Error)) throw error;
    if (error instanceof BadArchive)
      throw new Failure(
        exit.failed,
        printable(`${workload} sent a bad archive: ${error.message}`),
        "nothing was copied; check the workload's tar",
      );
    throw new Failure(
      exit.failed,
      printable(`cannot copy ${source}: ${error.message}`),
      "check paths, permissions and free space on this computer",
    );
  } finally {
    clearInterval(timer);
    progress.end();
  }
  const { files, bytes, skipped } = tally;
  const { name: instance, node } = remote.instance;
  for (const name of skipped) shell.err(`skipped ${printable(name)}: it is no file, folder or link\n`);
  printResult(
    call,
    shell,
    { instance, node, files, bytes, skipped },
    `copied ${counted(files, "file")}, ${bytesText(bytes)} ${from === null ? "to" : "from"} ${instance} on ${node}`,
  );
  return exit.done;
};

/** The name that the copy gets. "." stands for a folder's contents. */
const nameOf = (path: string): string => (["", ".."].includes(basename(path)) ? "." : basename(path));
/** `atRest`: the instance does not run, so its volumes are reached on their node. */
const placeOf = ({ placement, atRest }: Remote["instance"]) => ({ placement, ...(atRest && { atRest }) });
const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory();

async function upload(source: string, { context, instance, path, stale }: Remote, tally: Tally): Promise<void> {
  if (!existsSync(source)) throw new Failure(exit.notFound, `there is no ${source} on this computer`, "check the path");
  const archive = pack(source, tally);
  const stream = await openStream(context, instance, { t: "upload", ...placeOf(instance), path, name: nameOf(source), stale });
  await Promise.all([stream.end.transmit(channels.stdin, archive), awaitRemoteSuccess(stream, instance)]);
}

async function download({ context, instance, path, stale }: Remote, target: string, tally: Tally): Promise<void> {
  const to = isFolder(target) || target.endsWith("/") ? `${target.replace(/\/$/, "")}/${nameOf(path)}` : target;
  if (!isFolder(dirname(to)))
    throw new Failure(exit.notFound, `there is no folder ${dirname(to)} on this computer`, "make it first");
  const temporary = mkdtempSync(`${dirname(to)}/.aether-cp-`);
  process.once("exit", () => rmSync(temporary, { recursive: true, force: true, maxRetries: 3 }));
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(exit.interrupted));
  const stream = await openStream(context, instance, { t: "download", ...placeOf(instance), path, stale });
  const success = awaitRemoteSuccess(stream, instance);
  // Await the remote side's error first: it explains more than "the archive ends too early".
  async function* archive(): AsyncGenerator<Buffer> {
    yield* stream.stdout;
    await success;
  }
  await Promise.all([stream.end.transmit(channels.stdin, []), unpack(archive(), join(temporary, "item"), tally), success]);
  moveInto(Buffer.from(join(temporary, "item")), Buffer.from(to));
}

export async function awaitRemoteSuccess(
  { stderr, exited }: Stream,
  { name, fullName, workload, atRest }: Remote["instance"],
): Promise<void> {
  let errorOutput = "";
  for await (const text of stderr.setEncoding("utf8")) errorOutput = (errorOutput + String(text)).slice(0, messageCharsMax);
  const code = await exited;
  if (code === 0) return;
  const why = printable(errorOutput.trim().replaceAll("\n", "; ")) || `the copy ended with exit code ${code}`;
  // A shell exits with 127 when it does not find a program.
  const hintIfRunning =
    code === 127
      ? "copying needs sh and tar inside the workload"
      : `look inside: aether exec ${ownerName(workload, { fullName })}`;
  const hint = atRest ? "check the path; at rest no link is followed, and the node needs tar" : hintIfRunning;
  throw new Failure(code === exit.notFound ? code : exit.failed, `${name}: ${why}`, hint);
}
