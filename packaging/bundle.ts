/** The bundle for machines of one kind of processor: what `bundle_url` and `aether cluster upgrade --to` name. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { bundleFiles } from "../packages/cli/src/base/bundle/bundle-files.ts";
import { writeTarball } from "../packages/cli/src/base/bundle/tarball.ts";
import { installFor, nodeOf, type Arch } from "./platform.ts";

/** `level`: of gzip. */
export async function makeMachineBundle(root: string, arch: Arch, file: string, level: number): Promise<void> {
  const folder = installFor(root, arch);
  const node = nodeOf(folder, arch);
  const { version } = JSON.parse(readFileSync(join(node, "../../package.json"), "utf8")) as { readonly version: string };
  const daemon = join(root, "packages/node/dist/aetherd.js");
  const parts = { node, nodeVersion: version.replace(/^v/, ""), daemon, root: folder, platform: "linux", arch };
  await writeTarball(file, bundleFiles(parts), level);
}
