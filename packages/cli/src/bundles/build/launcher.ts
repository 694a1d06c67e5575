/** The launcher of a role bundle is this installation of Aether: its Node.js, `aetherd` and `aether`. */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { versionOf } from "@aether/core/internal/cluster/upgrade/versions";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { launcherEntry } from "@aether/node/internal/host/role-bundle/layout";
import { bundleFiles, releaseOf } from "../../base/bundle/bundle-files.ts";
import { ownBundleParts } from "../../base/bundle/bundle.ts";
import { commandFiles } from "../../base/bundle/command-files.ts";
import { writeTarball } from "../../base/bundle/tarball.ts";
import { cached } from "../../base/tools/cache.ts";

export interface Launcher {
  readonly path: string;
  readonly version: string;
  readonly nodeVersion: string;
  /** As dpkg names it. */
  readonly architecture: string;
}

const gzipLevel = 6;

/** Packing takes seconds, so the archive is kept until a file of the installation changes. */
export async function packLauncher(cache: string): Promise<Launcher> {
  const parts = ownBundleParts();
  const files = [...bundleFiles(parts), ...commandFiles(parts)];
  const stamps = await Promise.all(
    files.map(async ({ name, from }) => {
      if (typeof from !== "string") return [name, digestOf(from)];
      // npm gives all files one mtime.
      const { size, ctimeMs } = await stat(from);
      return [name, from, size, ctimeMs];
    }),
  );
  const folder = await cached(cache, "launcher", stamps, async (draft) => {
    await writeTarball(join(draft, launcherEntry), files, gzipLevel);
  });
  return {
    path: join(folder, launcherEntry),
    version: versionOf(releaseOf(parts).id),
    nodeVersion: parts.nodeVersion,
    architecture: parts.arch === "x64" ? "amd64" : parts.arch,
  };
}
