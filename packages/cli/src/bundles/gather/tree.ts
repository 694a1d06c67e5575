/** A tree of small files in memory: a git repository at one commit, a folder, or a .tar.gz. */
import { createReadStream } from "node:fs";
import { readdir, readFile, realpath, stat } from "node:fs/promises";
import { join, sep } from "node:path";
import { pipeline, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { createGunzip } from "node:zlib";
import { indexLimits } from "@aether/core/internal/bundles/format/parse-index";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { readTar, tarTypes } from "@aether/node/internal/host/tar";
import { exit, Failure } from "../../base/terminal/failure.ts";

export interface TreeFile {
  readonly bytes: Buffer;
  readonly mode: number;
}

/** By relative path. */
export type Tree = Map<string, TreeFile>;

const treeBytesMax = 512 << 20;

/** Only the owner's execute bit counts, as in git: the rest depends on this computer's umask. */
const normalMode = (mode: number): number => ((mode & 0o100) === 0 ? 0o644 : 0o755);

/** Without `.git`. A link becomes a copy of its target, which must be inside: else a repository could put this computer's files into the bundle. */
export async function readTree(folder: string, what: string): Promise<Tree> {
  const root = await realpath(folder);
  const tree = new Map<string, TreeFile>();
  const refuse = (why: string, hint: string) => new Failure(exit.failed, `${what}: ${why}`, hint);
  let bytes = 0;
  const walk = async (below: string, above: readonly string[]): Promise<void> => {
    for (const name of (await readdir(join(root, below))).filter((one) => one !== ".git").toSorted()) {
      const path = below === "" ? name : `${below}/${name}`;
      const target = await realpath(join(root, path)).catch(() => null);
      if (target === null || !target.startsWith(root + sep) || above.includes(target))
        throw refuse(`the link ${path} leads outside the tree, in a circle, or nowhere`, "replace it with a file");
      const found = await stat(target);
      if (found.isDirectory()) await walk(path, [...above, target]);
      else if ((bytes += found.size) > treeBytesMax || tree.size === indexLimits.files)
        throw refuse(`it has more than ${treeBytesMax >> 20} MiB or ${indexLimits.files} files`, "name a smaller tree");
      else if (found.isFile()) tree.set(path, { bytes: await readFile(target), mode: normalMode(found.mode) });
    }
  };
  await walk("", []);
  return tree;
}

/** The regular files of a .tar.gz, given by its path or its bytes. Nothing is written to disk, so no name in it can do harm. */
export async function readTarball(source: string | Buffer, what: string): Promise<Tree> {
  const tree: Tree = new Map();
  let bytes = 0;
  try {
    const unpacked = pipeline(
      typeof source === "string" ? createReadStream(source) : Readable.from([source]),
      createGunzip(),
      () => {},
    );
    for await (const { name, type, mode, size, body } of readTar(unpacked)) {
      if ((bytes += size) > treeBytesMax) throw new Error(`it unpacks to more than ${treeBytesMax >> 20} MiB`);
      if (type !== tarTypes.file) continue;
      tree.set(name.replace(/^\.\//, ""), { bytes: await buffer(body), mode: normalMode(mode) });
    }
  } catch (error) {
    throw new Failure(exit.failed, `${what} is no readable .tar.gz: ${errorText(error)}`, "check where it comes from");
  }
  return tree;
}

/** The files below a folder, with paths relative to it. */
export function subtree(tree: Tree, folder: string): Tree {
  const prefix = folder === "." ? "" : `${folder}/`;
  return new Map(
    [...tree].flatMap(([path, file]) => (path.startsWith(prefix) ? [[path.slice(prefix.length), file] as const] : [])),
  );
}
