/** The launcher of a role bundle is this installation of Aether: its Node.js, `aetherd` and `aether`, and the package that Node needs. */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { RoleSpec } from "@aether/core/internal/bundles/spec/sections";
import { versionOf } from "@aether/core/internal/cluster/upgrade/versions";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import type { ArchiveFile } from "@aether/node/internal/cluster/upgrade/tar-stream";
import { launcherEntry } from "@aether/node/internal/host/role-bundle/layout";
import { bundleFiles, releaseOf } from "../../base/bundle/bundle-files.ts";
import { ownBundleParts } from "../../base/bundle/bundle.ts";
import { commandFiles } from "../../base/bundle/command-files.ts";
import { writeTarball } from "../../base/bundle/tarball.ts";
import { cached } from "../../base/tools/cache.ts";
import { downloadNodeLibrary } from "../gather/debs.ts";
import type { DownloadContext } from "../gather/gatherer.ts";

export interface Launcher {
  readonly version: string;
  readonly nodeVersion: string;
  /** As dpkg names it. */
  readonly architecture: string;
  /** Resolves with the path of its archive for this role. */
  readonly pack: (spec: RoleSpec, context: DownloadContext) => Promise<string>;
}

const gzipLevel = 6;

export function findLauncher(): Launcher {
  const parts = ownBundleParts();
  const files = [...bundleFiles(parts), ...commandFiles(parts)];
  return {
    version: versionOf(releaseOf(parts).id),
    nodeVersion: parts.nodeVersion,
    architecture: parts.arch === "x64" ? "amd64" : parts.arch,
    pack: async (spec, context) => pack([...files, ...(await downloadNodeLibrary(spec, context))], context.cache),
  };
}

/** Packing takes seconds, so the archive is kept until one of its files changes. */
async function pack(files: readonly ArchiveFile[], cache: string): Promise<string> {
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
  return join(folder, launcherEntry);
}
