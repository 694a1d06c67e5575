/**
 * `aether backup download FOLDER`: copies a member's backups, and the artifacts of the newest one, as a member's data folder has them.
 * Each member is asked by itself, so no quorum is needed. Where their copies differ, the newest one that is intact is kept.
 * With a recovery file, its remote stands in for the members.
 */
import { mkdir, mkdtemp, rename, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { WantedThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { shellWord } from "@aether/core/internal/kernel/text/shell-quote";
import { tagText } from "@aether/core/internal/workloads/artifact/names";
import { isDesiredArtifact } from "@aether/core/internal/workloads/artifact/restore";
import { artifacts as artifactTable } from "@aether/core/internal/workloads/artifact/state";
import { ArtifactFolder } from "@aether/node/internal/agent/workloads/artifacts/folder";
import { remoteSource, type SizedArtifact } from "@aether/node/internal/workloads/artifacts/remote";
import { listFolder, syncFolder } from "@aether/system/internal/durable-file";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connect, type Connection } from "../../base/context/connection.ts";
import { viewWithMachines } from "../../base/members/lost-quorum.ts";
import { viewCluster } from "../../base/members/members.ts";
import { shortCommit } from "../../base/repository/commit-text.ts";
import { openPlace, reading } from "../../base/repository/open-place.ts";
import { accessTo, isRemote } from "../../base/repository/place.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { homePath } from "../../base/terminal/text-file.ts";
import type { Recovery } from "../recovery-file/format.ts";
import { choosePlace, readRecoveryFile, remoteOf } from "../recovery-file/read.ts";
import { copyRepository } from "./copy-repository.ts";

interface Holder {
  readonly name: string;
  /** Spares the copy of a second member that has the same backups. */
  readonly readHead?: () => Promise<string | null>;
  readonly copyRepository: (to: string) => Promise<unknown>;
  readonly openArtifact: (artifact: SizedArtifact) => Promise<AsyncIterable<Uint8Array>>;
}

type Report = (text: string) => void;

const partialPrefix = ".partial-";

export const run: Run = async (call, shell) => {
  const folder = resolve(homePath(call.args["folder"] ?? ""));
  await refuseUsedFolder(folder);
  const file = call.text("recovery-file");
  const recovery = file === undefined ? null : await readRecoveryFile(file, shell);
  const connection = recovery === null ? await connect(call, shell) : null;
  const progress = follow(shell);
  const report: Report = (text) => progress.inform(text);
  try {
    const holders = [
      ...(connection === null ? [] : await findHolders(connection, shell)),
      ...(recovery === null ? [] : [await describeRemote(recovery, folder, shell, report)]),
    ];
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const { repository, things, ...backup } = await copyNewestIntact(holders, folder, shell, report);
    const { artifacts, missing } = await copyArtifacts(holders, folder, things, report);
    // The repository gets its name last, so that an interrupted download is not taken for a whole one.
    await rename(repository, join(folder, "backup.git"));
    await syncFolder(folder);
    progress.end();
    const words =
      `${folder} has commit ${shortCommit(backup.commit)} of ${momentText(backup.at)} from ${backup.member}, verified, ` +
      `and ${counted(artifacts, "artifact")}\nIt has neither the cluster secret nor the data of volumes.\n` +
      `to make a cluster from it: aether cluster bootstrap FILE --from-backup ${shellWord(folder)}`;
    printResult(call, shell, { folder, ...backup, artifacts, missing }, words);
    for (const { name, why } of missing) shell.err(`error: ${printable(`artifact ${name} was not copied: ${why}`)}\n`);
    if (missing.length === 0) return exit.done;
    shell.err("hint: the rest is usable; give these to the new cluster: aether artifact upload FILE\n");
    return exit.failed;
  } finally {
    progress.end();
    connection?.close();
    const partial = (await listFolder(folder)).filter((name) => name.startsWith(partialPrefix));
    for (const name of partial) await rm(join(folder, name), { recursive: true, force: true });
  }
};

/** An earlier download may be the only copy of another day or cluster, so it is never replaced. An interrupted one goes on. */
async function refuseUsedFolder(folder: string): Promise<void> {
  const other = (await listFolder(folder)).find((name) => name !== "artifacts" && !name.startsWith(partialPrefix));
  if (other !== undefined) throw new Failure(exit.rejected, `${folder} is not empty: it has ${other}`, "name a new folder");
}

/** The members that answer. */
async function findHolders(connection: Connection, shell: Shell): Promise<readonly Holder[]> {
  const { view } = await viewWithMachines(await viewCluster(connection, shell.home), connection, shell);
  const answering = view.members.filter(({ answers }) => answers);
  if (answering.length === 0) throw new Failure(exit.notReady, `no member of ${view.name} answers`, "see: aether cluster status");
  return answering.map(({ name, address }) => describeMember(name, connection.member(address ?? "")));
}

const describeMember = (name: string, api: Api): Holder => ({
  name,
  readHead: async () => (await clientOf(api).repository.list()).head,
  copyRepository: (to) => copyRepository(api, to),
  openArtifact: ({ digest }) => api.bytes(`/v1/artifacts/${digest}/bytes`),
});

async function describeRemote(recovery: Recovery, folder: string, shell: Shell, inform: Report): Promise<Holder> {
  const place = choosePlace(recovery);
  const url = place.repository;
  if (!isRemote(url)) throw usage(`the recovery file's remote is the folder ${printable(url)}`, "copy that folder");
  const access = await accessTo(place, shell, remoteOf(recovery));
  const scratch = join(folder, `${partialPrefix}chunks`);
  const { signal } = new AbortController();
  return {
    name: url,
    copyRepository: (copyTo) => openPlace(place, { access, copyTo, inform }),
    openArtifact: async (artifact) => (await remoteSource({ url, ...access }, artifact, scratch, signal).open(0)).body,
  };
}

async function copyNewestIntact(holders: readonly Holder[], folder: string, shell: Shell, report: Report) {
  let newest: Awaited<ReturnType<typeof copyVerified>> | undefined;
  for (const holder of holders) {
    try {
      if (newest !== undefined && (await holder.readHead?.()) === newest.commit) continue;
      const copy = await copyVerified(holder, join(await mkdtemp(join(folder, partialPrefix)), "backup.git"), report);
      if (copy.index > (newest?.index ?? -1)) newest = copy;
    } catch (error) {
      const isLastChance = newest === undefined && holder === holders.at(-1);
      // What one member forbids, all do.
      if (!(error instanceof Failure) || error.reason === "forbidden" || isLastChance) throw error;
      shell.err(`warning: ${holder.name} is skipped: ${printable(error.message)}\n`);
    }
  }
  if (newest === undefined) throw new Error("there is at least one holder");
  return newest;
}

async function copyVerified(holder: Holder, repository: string, report: Report) {
  const { name } = holder;
  report(`copying the backups of ${name}`);
  await holder.copyRepository(repository);
  const options = { access: { credentials: null }, copyTo: repository, inform: () => report("verifying the newest backup") };
  const { reader, commit } = await openPlace({ repository, commit: null }, options);
  const things: WantedThing[] = [];
  const keepArtifact = (thing: WantedThing): void => {
    if (thing.noun === artifactTable.name) things.push(thing);
  };
  const { sound, manifest } = await reading(() => reader.verify(commit, keepArtifact));
  if (!sound || manifest === null)
    throw new Failure(exit.failed, `commit ${shortCommit(commit)} of ${name} is damaged`, "see: aether backup verify");
  return { repository, things, member: name, commit, index: manifest.index, at: manifest.at };
}

/** Uploaded images are artifacts too. Each comes from any member that has it, and is checked against its digest. */
async function copyArtifacts(holders: readonly Holder[], folder: string, things: readonly WantedThing[], report: Report) {
  const store = new ArtifactFolder(folder);
  const missing: { readonly name: string; readonly why: string }[] = [];
  let artifacts = 0;
  for (const { id: digest, wanted } of things) {
    if (!isDesiredArtifact(wanted)) continue;
    const name = tagText(wanted.tags[0]);
    report(`copying artifact ${name}`);
    const why = await copyArtifact(holders, store, digest, wanted.bytes);
    if (why === null) artifacts += 1;
    else missing.push({ name, why });
  }
  return { artifacts, missing };
}

/** Resolves with null when the folder has the artifact, and else with each member's fault. */
async function copyArtifact(
  holders: readonly Holder[],
  store: ArtifactFolder,
  digest: string,
  bytes: number,
): Promise<string | null> {
  const { signal } = new AbortController();
  if ((await store.verify(digest, signal)) === "sound") return null;
  const faults: string[] = [];
  for (const { name, openArtifact } of holders) {
    // The client asks for no ranges, so each try begins at the first byte.
    await store.discardPart(digest);
    const open = async () => ({ bytes, body: await openArtifact({ digest, bytes }) });
    try {
      await store.download(digest, [{ name, open }], signal);
      return null;
    } catch (error) {
      if (!(error instanceof AggregateError)) throw new Failure(exit.failed, errorText(error), "make room, then run this again");
      faults.push(error.message);
    }
  }
  return faults.join("; ");
}
