/**
 * The parts of a bundle for a platform that is not this computer's. The scripts are this installation's. Node and the compiled modules come
 * from the npm registry, are compared with their checksums, and are kept in the cache.
 */
import { createHash } from "node:crypto";
import { createReadStream, createWriteStream, existsSync } from "node:fs";
import { copyFile, mkdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { json } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { version as ownVersion } from "@aether/node/internal/base/process/version";
import { runProgram } from "@aether/node/internal/cluster/upgrade/archive";
import { moduleFiles } from "@aether/node/internal/cluster/upgrade/modules";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { exit, Failure } from "../terminal/failure.ts";
import type { Shell } from "../terminal/shell.ts";
import { cached, cacheFolder } from "../tools/cache.ts";
import type { BundleParts, Processor } from "./bundle-files.ts";
import { openDownload } from "./open-download.ts";
import { pinnedPackages, type PinnedPackage } from "./pinned-packages.ts";

export interface Fetching {
  readonly env: Shell["env"];
  readonly report: (text: string) => void;
}

/** What this installation gives to a bundle for any processor. */
type OwnParts = Pick<Required<BundleParts>, "daemon" | "nodeVersion">;

export async function fetchForeignParts(own: OwnParts, arch: Processor, fetching: Fetching): Promise<Required<BundleParts>> {
  const platform = { platform: "linux", arch };
  const nodePackage = `node-linux-${arch}` as const;
  const fill = async (folder: string): Promise<void> => {
    for (const { name, from } of moduleFiles(dirname(own.daemon), platform)) {
      if (name.includes("/@msgpackr-extract/")) continue;
      await mkdir(dirname(join(folder, name)), { recursive: true });
      await copyFile(from, join(folder, name));
    }
    // The Debian package and the RPM keep only their own processor's files of these modules. An installation may lack node-pty.
    const stripped = (["classic-level", "node-pty"] as const).filter((name) => {
      const module = join(folder, "node_modules", name);
      return existsSync(module) && !existsSync(join(module, `prebuilds/linux-${arch}`));
    });
    for (const name of [...stripped, `@msgpackr-extract/msgpackr-extract-linux-${arch}` as const])
      await install(name, pinnedPackages[name], folder, fetching);
    await install(nodePackage, await findNode(nodePackage, own.nodeVersion, fetching), folder, fetching);
  };
  const inputs = [ownVersion, own.nodeVersion, pinnedPackages];
  const root = await cached(cacheFolder(fetching.env), `linux-${arch}`, inputs, fill).catch((error: unknown) => {
    if (error instanceof Failure) throw error;
    const hint =
      "install npm, or set npm_config_registry; or name a bundle for that processor, as a host's `bundle` or with --to";
    throw new Failure(exit.failed, `no bundle for ${arch} was made: ${errorText(error)}`, hint);
  });
  return { ...own, ...platform, root, node: join(root, "node_modules", nodePackage, "bin/node") };
}

/** A release's id covers Node's version, so all its bundles need the same. For a version that is not pinned, the registry names the checksum. */
async function findNode(name: `node-linux-${Processor}`, version: string, { env }: Fetching): Promise<PinnedPackage> {
  if (pinnedPackages[name].version === version) return pinnedPackages[name];
  const manifest = (await json(await ask(`${name}/${version}`, env))) as { readonly dist?: { readonly integrity?: string } };
  return { version, integrity: manifest.dist?.integrity ?? "" };
}

async function install(name: string, { version, integrity }: PinnedPackage, folder: string, fetching: Fetching): Promise<void> {
  fetching.report(`downloading ${name} ${version}`);
  const archive = join(folder, "package.tgz");
  await pipeline(await ask(`${name}/-/${name.split("/").at(-1)}-${version}.tgz`, fetching.env), createWriteStream(archive));
  const digest = createHash("sha512");
  for await (const chunk of createReadStream(archive)) digest.update(chunk as Buffer);
  if (`sha512-${digest.digest("base64")}` !== integrity) throw new Error(`${name} ${version} does not have its checksum`);
  const target = join(folder, "node_modules", name);
  await mkdir(target, { recursive: true });
  await runProgram("tar", ["-xzf", archive, "-C", target, "--strip-components=1", "--no-same-owner"]);
  await rm(archive);
}

/** The user's own choice. Aether names no registry. */
async function findRegistry(env: Shell["env"]): Promise<string> {
  const named = env["npm_config_registry"] || env["NPM_CONFIG_REGISTRY"];
  if (named) return named;
  const { error, stdout } = await runToEnd("npm", ["config", "get", "registry"], { env, timeout: 60_000 });
  if (error !== null) throw new Error("its parts come from an npm registry, and this computer has no npm that names one");
  return stdout.trim();
}

async function ask(path: string, env: Shell["env"]): Promise<AsyncIterable<Buffer>> {
  const registry = await findRegistry(env);
  const url = new URL(`${registry.replace(/\/+$/, "")}/${path}`);
  return openDownload(url, env).catch((error: unknown) => {
    throw new Error(`${url.origin}${url.pathname} was not downloaded: ${errorText(error)}`);
  });
}
