/** Bundles as files. The system's tar extracts them, as it does when a machine installs its first one. */
import { createHash, type Hash } from "node:crypto";
import { access, mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { parseAetherRelease } from "@aether/core/internal/cluster/upgrade/manifest";
import type { AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import { errnoOf, readIfThere } from "@aether/system/internal/durable-file";
import { readIntoHash } from "@aether/system/internal/hash-file";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { listTree } from "@aether/system/internal/list-tree";

/** Ten times the size of a usual bundle. */
export const bundleBytesMax = 512 * 1024 * 1024;
const programMs = 300_000;

/** Unpacks into a new folder and says which release it is. Rejects with the reason when it is no whole bundle. Runs nothing of it. */
export async function unpack(archive: AsyncIterable<Buffer>, folder: string): Promise<AetherRelease> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await extract(archive, folder);
  // Nothing of it is trusted yet: a link could lead what follows to any file, and a pipe could hold it up for ever.
  const entries = await listTree(folder);
  if (
    entries.some(
      (entry) => ["bin", "node", "aetherd.js", "release.json"].includes(entry.name) && !entry.isFile() && !entry.isDirectory(),
    )
  )
    throw new Error("its programs are not plain files");
  const [daemon] = await Promise.all([readFile(join(folder, "aetherd.js")), access(join(folder, "bin/node"))]).catch(() => {
    throw new Error("it has no aether/aetherd.js and aether/bin/node");
  });
  const manifest = await readIfThere(join(folder, "release.json"));
  if (manifest === null) throw new Error("it has no aether/release.json");
  const release = parseAetherRelease(manifest);
  if (release === null) throw new Error("its release.json is not a manifest");
  const build = release.id.split("+")[1];
  if (build !== undefined && build !== buildOf(daemon, release.node))
    throw new Error(`its aetherd.js is not that of ${release.id}`);
  return release;
}

/** Node's zlib needs half the CPU time of the program gzip, which tar would start. */
async function extract(archive: AsyncIterable<Buffer>, folder: string): Promise<void> {
  const plain = createGunzip({ chunkSize: 1 << 18 });
  // Its failure is in `plain.errored`.
  pipeline(archive, plain).catch(() => undefined);
  // A signature covers neither owners nor modes. With `--ignore-zeros` tar reads on after the last file, so zlib reaches the checksum.
  const options = ["--strip-components=1", "--no-same-owner", "--no-same-permissions", "--ignore-zeros"];
  const [tar] = await Promise.allSettled([runProgram("tar", ["-xf", "-", "-C", folder, ...options], programMs, plain)]);
  // To tar, damage looks like an early end of its input, which it may even accept. So zlib's error comes first.
  if (errnoOf(plain.errored)?.startsWith("Z_") === true)
    throw new Error(`it is damaged, or not in gzip format: ${plain.errored?.message}`);
  if (tar.status === "rejected") throw tar.reason;
  if (plain.errored !== null) throw plain.errored;
}

/** The part of a release's id behind the version. */
export function buildOf(daemon: Uint8Array | Iterable<Uint8Array>, node: string): string {
  const hash = createHash("sha256");
  for (const piece of daemon instanceof Uint8Array ? [daemon] : daemon) hash.update(piece);
  return finishBuild(hash, node);
}

/** The same, without holding the file in memory. */
export const buildOfFile = async (daemon: string, node: string): Promise<string> =>
  finishBuild(await readIntoHash(daemon, 1 << 16), node);

const finishBuild = (daemon: Hash, node: string): string => daemon.update(node).digest("hex").slice(0, 12);

/** Resolves with its output; rejects with its complaint. */
export async function runProgram(
  program: string,
  args: readonly string[],
  withinMs = programMs,
  input?: AsyncIterable<Buffer>,
): Promise<string> {
  const { error, stdout, stderr } = await runToEnd(program, args, { timeout: withinMs, killSignal: "SIGKILL" }, (stdin) => {
    // Input that breaks off, or is not read to its end, shows in how the program ends.
    if (input !== undefined) pipeline(input, stdin).catch(() => undefined);
  });
  if (error === null) return stdout;
  const ended =
    error.killed === true ? `no end within ${withinMs / 1000} s` : `${program} ended with ${error.signal ?? error.code}`;
  throw new Error(complaintIn(stderr) ?? ended);
}

/** The line of a program's error output that says most: not the source line and the stack that Node prints around an error. */
export function complaintIn(output: string): string | undefined {
  const lines = output.split("\n").filter((line) => line.trim() !== "");
  return (lines.find((line) => /^\w*error\b/i.test(line)) ?? lines[0])?.slice(0, 400);
}
