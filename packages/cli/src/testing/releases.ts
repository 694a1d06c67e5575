/** Releases for tests of upgrades: earlier ones as they were built, and later ones made of today's daemon. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import { labCache } from "@aether/cloud/internal/testing/hosts/debian-root";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import type { AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import { agentProgramName } from "@aether/node/internal/base/process/agent-program";
import { version as ownVersion } from "@aether/node/internal/base/process/version";
import { buildOf } from "@aether/node/internal/cluster/upgrade/archive";
import { bundleFiles, releaseOf } from "../base/bundle/bundle-files.ts";
import { writeTarball } from "../base/bundle/tarball.ts";
import { folderOf, type ReleaseFixture } from "./release-fixtures.ts";

const root = resolve(import.meta.dirname, "../../../..");

/** Puts the commands of a release into a new folder, as they stood in its checkout. */
export function installRelease(release: ReleaseFixture, folder: string): { readonly command: string; readonly daemon: string } {
  mkdirSync(folder, { recursive: true });
  for (const name of ["cli", "node"]) {
    // An archive of more than 1 MiB is kept in numbered pieces.
    const pieces = readdirSync(folderOf(release)).filter((file) => file.startsWith(`built-${name}.tar.zst`));
    const input = zstdDecompressSync(Buffer.concat(pieces.toSorted().map((file) => readFileSync(join(folderOf(release), file)))));
    execFileSync("tar", ["-x", "-C", folder], { input });
  }
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  const daemon = join(folder, "packages/node/dist/aetherd.js");
  // The command looks for the daemon beside itself; a fixture holds it once.
  cpSync(dirname(daemon), join(folder, "packages/cli/dist"), { recursive: true });
  return { command: join(folder, "packages/cli/dist/aether.js"), daemon };
}

/** The earlier releases came with this Node, which needs no libatomic. */
const releasedNode = `node-linux-${process.arch}@24.21.0`;

const fetchNodeScript = `[ ! -d "$1" ] || exit 0
rm -rf "$1.new"; mkdir "$1.new"; cd "$1.new"
npm pack --silent "$2"
tar -xzf ./*.tgz --strip-components=1; rm ./*.tgz
mv "$1.new" "$1"`;

/** For a command that sends its Node to other machines. The first call downloads that Node. Returns the command. */
export function installReleaseWithNode(release: ReleaseFixture, folder: string): string {
  const nodeFolder = join(labCache, releasedNode);
  mkdirSync(labCache, { recursive: true, mode: 0o700 });
  execFileSync("flock", [`${nodeFolder}.lock`, "sh", "-euc", fetchNodeScript, "sh", nodeFolder, releasedNode]);
  const line = JSON.stringify([join(nodeFolder, "bin/node"), installRelease(release, folder).command]);
  const starter = join(folder, "aether.mjs");
  writeFileSync(starter, `const line = ${line};\nprocess.execve(line[0], [...line, ...process.argv.slice(2)], process.env);\n`);
  return starter;
}

/** In place of 120 MiB of Node. */
const nodeScript = Buffer.from(`#!/bin/sh\nexec '${process.execPath}' "$@"\n`);
const partsOf = (daemon: string) => ({ node: process.execPath, daemon, root, platform: process.platform, arch: process.arch });

/** Of a released daemon, for a machine's first boot. It has no manifest, because that would be today's. */
export async function makeBareBundle(
  folder: string,
  daemon: string,
): Promise<{ readonly file: string; readonly sha256: string }> {
  const file = join(folder, "aether-released.tar.gz");
  const files = bundleFiles(partsOf(daemon))
    .filter(({ name }) => name !== "aether/release.json")
    .map((one) => (one.executable ? { ...one, from: nodeScript } : one));
  return { file, ...(await writeTarball(file, files, 1)) };
}

export interface Changes {
  readonly withNode?: boolean;
  /** The newest feature level that it reads. */
  readonly level?: number;
  readonly platform?: string;
  /** Statements that run before the daemon's own. */
  readonly first?: string;
  /** In the member's text, which has no spaces that JavaScript can do without. */
  readonly replace?: readonly [RegExp, string];
  /** Statements that run before the agent's own. */
  readonly agentFirst?: string;
}

/** Today's daemon as another version. */
export async function makeTestBundle(
  folder: string,
  version: string,
  changes: Changes = {},
): Promise<{ readonly file: string; readonly sha256: string; readonly release: AetherRelease }> {
  const { level = featureLevel, first = "", agentFirst = "", replace } = changes;
  const daemon = join(root, "packages/node/dist/aetherd.js");
  const asVersion = [new RegExp(`(name:"@aether/cli",version:)"${ownVersion}"`), `$1"${version}"`] as const;
  const agent = readFileSync(join(dirname(daemon), agentProgramName), "utf8").replace(...asVersion);
  const edits: readonly (readonly [RegExp, string])[] = [
    asVersion,
    // Without a change the text must stay the same, so that the bundle has the id of this installation.
    [/(?<=\bfeatureLevels=\{oldest:\d+,newest:)\d+/, String(level)],
    ...(replace === undefined ? [] : [replace]),
  ];
  let text = readFileSync(daemon, "utf8");
  for (const [pattern, to] of edits) {
    if (!pattern.test(text)) throw new Error(`the daemon's bundle has no ${pattern.source}`);
    text = text.replace(pattern, to);
  }
  const program = Buffer.from(first + text);
  const parts = partsOf(daemon);
  const own = releaseOf(parts);
  const id = `${version}+${buildOf(program, own.node)}`;
  const release = { ...own, id, version, platform: changes.platform ?? own.platform, levels: { ...own.levels, newest: level } };
  const instead: Readonly<Record<string, Buffer>> = {
    ...(changes.withNode === true ? {} : { "aether/bin/node": nodeScript }),
    "aether/aetherd.js": program,
    [`aether/${agentProgramName}`]: Buffer.from(agentFirst + agent),
    "aether/release.json": Buffer.from(JSON.stringify(release)),
  };
  const file = join(folder, `aether-${version}.tar.gz`);
  const { sha256 } = await writeTarball(
    file,
    bundleFiles(parts).map((one) => ({ ...one, from: instead[one.name] ?? one.from })),
    1,
  );
  return { file, sha256, release };
}
