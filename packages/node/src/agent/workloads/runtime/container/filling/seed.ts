/**
 * Keeps the files that a seed has put into a volume up to date. The manifest in the volume has the fingerprint that each had in the seed.
 * A file with another one has been changed by a container, and is never replaced or deleted.
 */
import { createHash } from "node:crypto";
import { createReadStream, type Stats } from "node:fs";
import { chmod, constants, copyFile, lstat, mkdir, open, readlink } from "node:fs/promises";
import { rename, rm, stat, symlink, unlink, writeFile } from "node:fs/promises";
import { basename, join, relative } from "node:path";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { isPackedFolder } from "@aether/core/internal/workloads/spec/archives";
import { fillingNames } from "@aether/core/internal/workloads/spec/storage";
import { listTree } from "@aether/system/internal/list-tree";
import type { Task } from "../../runtime.ts";
import { runTool } from "../../tool.ts";
import { writeNewFile } from "./first-fill.ts";
import { ifErrno, OpenFolder } from "./open-folder.ts";

export interface Manifest {
  readonly digest: string;
  /** No writer has started yet, so the files are still to be given to its user. */
  readonly isNew: boolean;
  /** By path. */
  readonly fingerprints: ReadonlyMap<string, string>;
}

type Seed = NonNullable<Task["template"]["volumes"][number]["seed"]>;

const manifestBytesMax = 16 * 2 ** 20;
/** A pipe in a file's place must not block the agent. */
const readFlags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
const temporaryName = ".aether-update";

/** Unpacks the seed below the empty folder `stage`. A single file keeps its name. */
export async function stageSeed(task: Task, volume: string, seed: Seed, stage: string) {
  const source = task.artifacts[seed.digest] ?? "";
  const folder = join(stage, "seed");
  await mkdir(folder);
  await chmod(folder, 0o755);
  if (isPackedFolder(seed.name)) {
    const { unpack } = await import("../../../archive/unpack.ts");
    await unpack(source, folder, undefined, (await stat(source)).size);
  } else {
    const name = basename(seed.name);
    const mount = task.template.container?.volumeMounts?.find((each) => each.volume === volume && each.subpath === name);
    await copyFile(source, join(folder, name));
    await chmod(join(folder, name), mount?.fileMode ?? 0o644);
  }
  const fingerprints = new Map<string, string>();
  for (const entry of await listTree(folder)) {
    const path = join(entry.parentPath, entry.name);
    if (!entry.isDirectory()) fingerprints.set(relative(folder, path), await fingerprintOf(path, await lstat(path)));
  }
  fingerprints.delete(fillingNames.manifest);
  const manifest: Manifest = { digest: seed.digest, isNew: true, fingerprints };
  await rm(join(folder, fillingNames.manifest), { recursive: true, force: true });
  await writeFile(join(folder, fillingNames.manifest), formatManifest(manifest), { flag: "wx" });
  await chmod(join(folder, fillingNames.manifest), 0o644);
  return { folder, manifest };
}

/** Undefined if the volume has none that can be read. A container may have written anything there. */
export async function readManifest(volume: string): Promise<Manifest | undefined> {
  const handle = await open(join(volume, fillingNames.manifest), readFlags).catch(() => undefined);
  try {
    const found = await handle?.stat();
    if (handle === undefined || found?.isFile() !== true || found.size > manifestBytesMax) return undefined;
    const { buffer } = await handle.read(Buffer.alloc(found.size));
    const read = parseJson(buffer.toString());
    if (!isRecord(read) || !isRecord(read["fingerprints"])) return undefined;
    const entries = Object.entries(read["fingerprints"]).filter(([path]) => !/(?:^|\/)\.{0,2}(?:\/|$)|\0/.test(path));
    const fingerprints = new Map(entries.map(([path, fingerprint]) => [path, String(fingerprint)]));
    return { digest: String(read["digest"]), isNew: read["isNew"] === true, fingerprints };
  } finally {
    await handle?.close();
  }
}

export function writeManifest(volume: string, manifest: Manifest): Promise<void> {
  return OpenFolder.use(`${volume}/.`, async (top) => {
    await rm(top.at(temporaryName), { force: true });
    const { uid, gid } = await top.handle.stat();
    await writeNewFile(top.at(temporaryName), formatManifest(manifest), { uid, gid, mode: 0o644 });
    // The files go first, or after a crash the manifest could name content that they have not got.
    await runTool("sync", ["--file-system", volume]);
    await rename(top.at(temporaryName), top.at(fillingNames.manifest));
    await top.handle.sync();
  });
}

/** Applies what differs between two seeds, and returns the paths that it has left alone. After a crash it is simply repeated. */
export async function updateFiles(volume: string, staged: string, before: Manifest, after: Manifest): Promise<readonly string[]> {
  const kept: string[] = [];
  await OpenFolder.use(`${volume}/.`, async (top) => {
    for (const path of new Set([...before.fingerprints.keys(), ...after.fingerprints.keys()])) {
      const change = { source: join(staged, path), before: before.fingerprints.get(path), after: after.fingerprints.get(path) };
      if (change.before === change.after) continue;
      const steps = path.split("/");
      const update = top.below(steps.slice(0, -1), change.after !== undefined, (folder) =>
        updateFile(folder, basename(path), change),
      );
      const isApplied = await update.catch(ifErrno("ENOENT", "ENOTDIR", "ELOOP", "EACCES"));
      if (isApplied === false || (isApplied === undefined && change.after !== undefined)) kept.push(path);
    }
  });
  return kept;
}

interface Change {
  readonly source: string;
  /** Undefined if that seed lacks the file. */
  readonly before: string | undefined;
  readonly after: string | undefined;
}

async function updateFile(folder: OpenFolder, name: string, { source, before, after }: Change): Promise<boolean> {
  const found = await folder.inspect(name);
  const present = found && (await fingerprintOf(folder.at(name), found));
  if (present === after) return true;
  if (present !== before) return false;
  if (after === undefined) return unlink(folder.at(name)).then(() => true);
  const wanted = await lstat(source);
  await rm(folder.at(temporaryName), { force: true });
  if (wanted.isSymbolicLink()) await symlink(await readlink(source), folder.at(temporaryName));
  else {
    // An entrypoint may have chosen the owner and the mode.
    const { uid, gid } = found ?? (await folder.handle.stat());
    const mode = found?.isFile() === true ? (found.mode & 0o777) | (wanted.mode & 0o111) : wanted.mode;
    // After a crash, a file without its content would count as the container's own.
    await writeNewFile(folder.at(temporaryName), createReadStream(source), { uid, gid, mode, isSynced: true });
  }
  // A container that runs beside this start may have written meanwhile.
  if ((await folder.inspect(name))?.ctimeMs !== found?.ctimeMs) return unlink(folder.at(temporaryName)).then(() => false);
  await rename(folder.at(temporaryName), folder.at(name));
  return true;
}

async function fingerprintOf(path: string | Buffer, found: Stats): Promise<string> {
  if (found.isSymbolicLink()) return `link:${await readlink(path)}`;
  if (!found.isFile()) return "no file";
  const digest = createHash("sha256");
  for await (const chunk of (await open(path, readFlags)).createReadStream()) digest.update(chunk as Buffer);
  return digest.digest("hex");
}

const formatManifest = ({ fingerprints, ...rest }: Manifest): string =>
  `${JSON.stringify({ ...rest, fingerprints: Object.fromEntries(fingerprints) })}\n`;
