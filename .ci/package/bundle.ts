/** The bundle for machines of one kind of processor: what `bundle_url` and `aether cluster upgrade --to` name. */
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { bundleFiles } from "../../packages/cli/src/base/bundle/bundle-files.ts";
import { writeTarball } from "../../packages/cli/src/base/bundle/tarball.ts";
import { installFor, nodeOf, type Arch } from "./platform.ts";

/** `level`: of gzip. */
export async function makeMachineBundle(root: string, arch: Arch, file: string, level: number): Promise<void> {
  const { folder, remove } = installFor(root, arch);
  try {
    const node = nodeOf(folder, arch);
    const { version } = JSON.parse(readFileSync(join(node, "../../package.json"), "utf8")) as { readonly version: string };
    const daemon = join(root, "packages/node/dist/aetherd.js");
    await writeTarball(
      file,
      bundleFiles({ node, nodeVersion: version.replace(/^v/, ""), daemon, root: folder, platform: "linux", arch }),
      level,
    );
  } finally {
    if (remove) rmSync(folder, { recursive: true, force: true });
  }
}
