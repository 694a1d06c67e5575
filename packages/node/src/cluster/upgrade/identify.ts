/** The manifest of a release that is made of this version's code. */
import { featureLevel, featureLevelOldest } from "@aether/core/internal/cluster/cluster/feature-level";
import type { AetherRelease } from "@aether/core/internal/cluster/upgrade/release";
import { daemonNodeOptions } from "../../base/process/node-options.ts";
import { version } from "../../base/process/version.ts";
import { buildOf } from "./archive.ts";

export const ownPlatform = `${process.platform}-${process.arch}`;

/** `daemon`: the bytes of aetherd.js, whole or in pieces. `node`: the version of the Node that runs it. */
export function identifyRelease(daemon: Uint8Array | Iterable<Uint8Array>, node: string, platform: string): AetherRelease {
  const levels = { oldest: featureLevelOldest, newest: featureLevel };
  return { id: `${version}+${buildOf(daemon, node)}`, version, node, platform, levels, nodeOptions: daemonNodeOptions };
}
