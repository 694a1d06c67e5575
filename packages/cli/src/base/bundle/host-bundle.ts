/** The bundle of Aether that is sent to a host over SSH. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { hashFile } from "@aether/node/internal/host/hash-file";
import { makeBundle } from "./bundle.ts";
import type { ClusterFolder } from "../home/home.ts";
import { unreadable } from "../terminal/text-file.ts";

interface BundleFile {
  readonly path: string;
  readonly sha256: string;
}

/** It is sent once and not kept, so packing fast counts for more than packing small. */
const compressionLevel = 1;
let own: Promise<BundleFile> | null = null;

/** The file that the host's entry names, or one of this installation, which is made once for a command. */
export const prepareBundle = ({ bundle }: Host, folder: ClusterFolder): Promise<BundleFile> =>
  bundle === null ? (own ??= pack(join(folder.root, "hosts-bundle.tar.gz"))) : digest(bundle);

async function pack(path: string): Promise<BundleFile> {
  process.once("exit", () => rmSync(path, { force: true }));
  return { path, sha256: (await makeBundle(path, compressionLevel)).sha256 };
}

async function digest(path: string): Promise<BundleFile> {
  try {
    return { path, sha256: await hashFile(path) };
  } catch (error) {
    throw unreadable(`the bundle ${path}`, error);
  }
}
