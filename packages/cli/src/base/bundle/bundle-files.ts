/** What a machine needs in order to run aetherd: node itself, the daemon's bundle, and the modules that are compiled for this platform. */
import { readFileSync } from "node:fs";
import { agentProgramBeside, agentProgramName } from "@aether/node/internal/base/process/agent-program";
import { identifyRelease } from "@aether/node/internal/cluster/upgrade/identify";
import { moduleFiles, type Platform } from "@aether/node/internal/cluster/upgrade/modules";
import type { ArchiveFile } from "@aether/node/internal/cluster/upgrade/tar-stream";

/** Those for which there are bundles, by Node's names. */
export const processors = ["x64", "arm64"] as const;
export type Processor = (typeof processors)[number];

const otherNames: Readonly<Record<string, Processor>> = { amd64: "x64", x86_64: "x64", aarch64: "arm64" };
/** Also takes the names of Debian and of uname. */
export const parseProcessor = (name: string): Processor | undefined =>
  processors.find((processor) => processor === name || processor === otherNames[name]);

export interface BundleParts extends Platform {
  /** The node binary. */
  readonly node: string;
  /** Its version. Default: that of this process. */
  readonly nodeVersion?: string;
  /** `aetherd.js`, as the build makes it. */
  readonly daemon: string;
  /** The folder from which the native modules are looked for, upwards, as node does. */
  readonly root: string;
}

/** The files of the bundle, all below `aether/`. Throws when a module is not installed. */
export const bundleFiles = (p: BundleParts): readonly ArchiveFile[] => [
  { name: "aether/bin/node", from: p.node, executable: true },
  { name: "aether/aetherd.js", from: p.daemon, executable: false },
  ...[agentProgramBeside(p.daemon) ?? []].flat().map((from) => ({ name: `aether/${agentProgramName}`, from, executable: false })),
  { name: "aether/package.json", from: Buffer.from('{ "type": "module" }\n'), executable: false },
  { name: "aether/release.json", from: Buffer.from(`${JSON.stringify(releaseOf(p))}\n`), executable: false },
  ...moduleFiles(p.root, p).map((file) => ({ ...file, name: `aether/${file.name}` })),
];

export const releaseOf = (p: Omit<BundleParts, "node" | "root">) =>
  identifyRelease(readFileSync(p.daemon), p.nodeVersion ?? process.versions.node, `${p.platform}-${p.arch}`);
