/** Pushes to, and opens, a remote that is a folder: on a shared or a removable disk. */
import { mkdir, mkdtemp, readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { fileFolder } from "../file-folder.ts";
import { orMissing } from "../log/folder.ts";
import { consolidate } from "./consolidate.ts";
import { isYes, parseGitConfig } from "./git-config.ts";
import { askHooks, tellHooks } from "./local-hooks.ts";
import type { Oid } from "./object.ts";
import { gather } from "./outgoing.ts";
import { PackBuilder } from "./pack-builder.ts";
import { isLeftOver, type PackMade } from "./pack-format.ts";
import { type HowToPush, type Line, lineFor } from "./push-line.ts";
import { Contested, Refused } from "./remote-faults.ts";
import { Repository } from "./repository.ts";
import type { Pushing, Sent, Transfer } from "./transfer.ts";

/** A push's temporary files count as leftovers after this long, since no push takes a day. */
const oldMs = 86_400_000;
/** Git's own name for folders of objects that no hook has seen yet. */
const incoming = "incoming-";

type Config = ReadonlyMap<string, string>;

/**
 * Pushes `head` as git would: the new objects wait in a quarantine folder until the remote's hooks agree, and then the branch moves. `line`
 * has the commits to send. If `line.copied` is set, they are rewritten onto another parent, and have other ids there. Rejects with
 * Diverged, {@link Refused}, BranchMoved, or what the file system says.
 */
export async function pushLocal({ repository, head, transfer }: Pushing, dir: string, how: HowToPush): Promise<Sent> {
  const { other, config } = await openOrMake(dir, how);
  const theirs = await other.head();
  if (theirs === head) return { pushed: head, as: head, objects: 0, bytes: 0 };
  const known = async (): Promise<ReadonlySet<Oid>> => {
    const all = new Set<Oid>();
    for await (const { oid } of other.log(Number.POSITIVE_INFINITY)) all.add(oid);
    return all;
  };
  const { steps, signal } = transfer;
  const line = await lineFor({ ...how, repository, head, where: dir, theirs, known, takesCut: true, steps });
  if (theirs !== null && line.commits.length === 0 && line.copied !== null)
    return { pushed: head, as: theirs, objects: 0, bytes: 0 };
  if (theirs !== null && isYes(config.get("receive.denynonfastforwards")) && !isFastForward(line, theirs))
    throw new Refused(`${dir} takes nothing in place of what it has: receive.denyNonFastForwards is set there`);
  const { as, made, move } = await packIntoQuarantine(repository, dir, line, transfer);
  const push = { dir, hooksPath: config.get("core.hookspath"), from: theirs, to: as, signal };
  try {
    await askHooks(push, move.from);
    await move.done();
  } finally {
    await rm(move.from, { recursive: true, force: true });
  }
  // Our history is cut off at this commit, so the remote must be told not to look for its parents.
  if (line.cut !== null && line.copied === null) await other.setBoundary([...(await other.boundary()), line.cut]);
  await other.moveHead(theirs, as);
  await tellHooks(push);
  if (!isYes(config.get("extensions.preciousobjects"))) await tidy(other, transfer);
  return { pushed: head, as, objects: made?.objects ?? 0, bytes: made?.bytes ?? 0 };
}

const isFastForward = ({ common, copied }: Line, theirs: Oid): boolean => (copied === null ? common : copied.parent) === theirs;

interface Brought {
  /** The newest commit's name there. */
  readonly as: Oid;
  readonly made: PackMade | null;
  /** `from` is the quarantine folder, where only hooks see the new objects. `done` moves them into the repository. */
  readonly move: { readonly from: string; done(): Promise<void> };
}

/** Builds the pack in a new quarantine folder of the remote. The caller removes that folder. */
async function packIntoQuarantine(repository: Repository, dir: string, line: Line, transfer: Transfer): Promise<Brought> {
  const from = await mkdtemp(join(dir, "objects", incoming));
  const packs = join(from, "pack");
  const all = join(dir, "objects/pack");
  try {
    await mkdir(packs);
    const builder = new PackBuilder(fileFolder(packs), "push");
    const as = await gather(repository, line, builder, transfer.steps);
    const made = await builder.finish(transfer.steps);
    const done = async (): Promise<void> => {
      // Readers find a pack by its index, so the index moves last.
      for (const ending of made === null ? [] : ["pack", "idx"]) {
        await rename(join(packs, `${made?.name}.${ending}`), join(all, `${made?.name}.${ending}`));
        await fileFolder(all).sync();
      }
    };
    return { as, made, move: { from, done } };
  } catch (error) {
    await rm(from, { recursive: true, force: true });
    throw error;
  }
}

/** Every push adds a pack, so merge them. Others' objects are kept. A failure is ignored, since the push has succeeded. */
async function tidy(other: Repository, { steps, signal }: Transfer): Promise<void> {
  await consolidate(other, { pace: steps.pace, signal, leavesNothing: true }).catch(() => undefined);
}

/** For reading, where it is: nothing is written. Rejects with {@link Refused}. */
export async function openLocal(dir: string): Promise<Repository> {
  for (const each of [dir, join(dir, ".git")]) if ((await readConfig(each)) !== null) return Repository.open(each);
  throw new Refused(`${dir} is no git repository`);
}

/** A disk that is not mounted shows as a missing or an empty folder. Backups there would lie on the member's own disk, and count as safe. */
async function openOrMake(dir: string, how: HowToPush): Promise<{ readonly other: Repository; readonly config: Config }> {
  const names = await readdir(dir).catch(orMissing);
  if (names === undefined) throw new Refused(`${dir} does not exist: mount its disk, or create it there with mkdir -m 700`);
  if (names.length === 0) {
    if (how.before !== null && !how.force)
      throw new Refused(`${dir} has had backups, and is empty: mount its disk, or begin again with aether backup push --force`);
    await mkdir(join(dir, "objects")).catch((cause: NodeJS.ErrnoException) => {
      throw cause.code === "EEXIST" ? new Contested(`somebody else is making a repository in ${dir}`, { cause }) : cause;
    });
    return { other: await Repository.create(dir), config: new Map() };
  }
  const config = await readConfig(dir);
  if (config !== null) {
    await removeOld(join(dir, "objects/pack"), isLeftOver);
    await removeOld(join(dir, "objects"), (name) => name.startsWith(incoming));
    return { other: await Repository.open(dir), config };
  }
  if (names.includes(".git"))
    throw new Refused(`${dir} is a working copy: backups go to a bare repository, or to an empty folder`);
  const why = `${dir} is no git repository, and not empty`;
  // another push may be making it
  throw names.includes("objects") ? new Contested(why) : new Refused(why);
}

/** Removes the leftovers of killed pushes. Only old ones: newer files may belong to a push that is running. */
async function removeOld(folder: string, isLeft: (name: string) => boolean): Promise<void> {
  for (const name of (await readdir(folder).catch(orMissing)) ?? []) {
    if (!isLeft(name)) continue;
    const found = await stat(join(folder, name)).catch(orMissing);
    if (found !== undefined && Date.now() - found.mtimeMs > oldMs) await rm(join(folder, name), { recursive: true, force: true });
  }
}

/** Null where there is no repository. Rejects with {@link Refused} on one that we can neither read nor write. */
async function readConfig(dir: string): Promise<Config | null> {
  const names = (await readdir(dir).catch(orMissing)) ?? [];
  if (!["HEAD", "objects", "refs"].every((name) => names.includes(name))) return null;
  const values = parseGitConfig((await readFile(join(dir, "config"), "utf8").catch(orMissing)) ?? "");
  const fault = formatFault(values);
  if (fault !== null) throw new Refused(`${dir} ${fault}`);
  return values;
}

/** Extensions of the format that change nothing for us. */
const harmless = ["noop", "noop-v1", "preciousobjects", "partialclone", "worktreeconfig", "relativeworktrees"];

/** As git does: a format that is not known is not touched. */
function formatFault(values: Config): string | null {
  const version = values.get("core.repositoryformatversion") ?? "0";
  if ((values.get("extensions.objectformat") ?? "sha1") !== "sha1") return "names its objects by other hashes than SHA-1";
  const refs = values.get("extensions.refstorage") ?? "files";
  if (refs !== "files")
    return `keeps its branches as ${refs}, which Aether does not read: git refs migrate --ref-format=files changes that`;
  if (version !== "0" && version !== "1") return `is of git's repository format ${version}, which Aether does not know`;
  const known = new Set(["objectformat", "refstorage", ...harmless].map((name) => `extensions.${name}`));
  const other = [...values.keys()].find((name) => name.startsWith("extensions.") && !known.has(name));
  // In format 0, git ignores extensions that it does not know.
  return other === undefined || version === "0" ? null : `uses git's ${other}, which Aether does not know`;
}
