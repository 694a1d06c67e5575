/** The bundle of Aether that is sent to a host over SSH. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { hashFile } from "@aether/system/internal/hash-file";
import { parseProcessor, type Processor } from "./bundle-files.ts";
import { gatherBundleParts, isOwnProcessor, makeBundle } from "./bundle.ts";
import type { Fetching } from "./foreign-parts.ts";
import { draftOf } from "./tarball.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { printable } from "../terminal/printable.ts";
import type { ClusterFolder } from "../home/home.ts";
import { unreadable } from "../terminal/text-file.ts";

interface BundleFile {
  readonly path: string;
  readonly sha256: string;
}

/** It is sent once and not kept, so packing fast counts for more than packing small. */
const compressionLevel = 1;
const own = new Map<Processor, Promise<BundleFile>>();

/**
 * The file that the host's entry names, or one of this installation, which is made once for a command and a processor. `machine` is what
 * `uname -m` prints on the host.
 */
export async function prepareBundle(
  { name, bundle }: Host,
  folder: ClusterFolder,
  machine: string = process.arch,
  fetching: Fetching = { env: process.env, report: () => undefined },
): Promise<BundleFile> {
  if (bundle !== null) return digest(bundle);
  const arch = parseProcessor(machine);
  if (arch === undefined)
    throw new Failure(exit.rejected, printable(`${name} has the processor ${machine}`), "Aether runs on x86_64 and aarch64");
  return own.getOrInsertComputed(arch, () => pack(join(folder.root, `hosts-bundle-${arch}.tar.gz`), arch, fetching));
}

/**
 * Begins to pack the bundle for this computer's processor, which most hosts have, so that it is ready when the hosts have been checked. It
 * downloads nothing. A failure is kept for `prepareBundle`, and so is reported only if a host needs this bundle.
 */
export function packAhead(hosts: readonly Host[], folder: ClusterFolder): void {
  const host = hosts.find(({ login, bundle }) => login !== null && bundle === null);
  if (host !== undefined && isOwnProcessor(process.arch)) prepareBundle(host, folder).catch(() => undefined);
}

async function pack(path: string, arch: Processor, fetching: Fetching): Promise<BundleFile> {
  const parts = await gatherBundleParts(arch, fetching);
  // A command that fails may end while the bundle is still being packed.
  process.once("exit", () => {
    for (const file of [path, draftOf(path)]) rmSync(file, { force: true });
  });
  return { path, sha256: (await makeBundle(path, compressionLevel, parts)).sha256 };
}

async function digest(path: string): Promise<BundleFile> {
  try {
    return { path, sha256: await hashFile(path) };
  } catch (error) {
    throw unreadable(`the bundle ${path}`, error);
  }
}
