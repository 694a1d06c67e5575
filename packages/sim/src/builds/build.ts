/** The builds that a simulated process can run: these sources, or the bundled code of the previous release. */
import { globSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { compileFunction } from "node:vm";
import { zstdDecompressSync } from "node:zlib";
import { levelFeature } from "@aether/node/internal/cluster/transport/handshake";
import * as modules from "./modules.ts";

/** The old build is called with today's arguments, and ignores the options that it does not know. */
export interface Build extends Omit<typeof modules, "featureLevel"> {
  readonly name: string;
  /** The highest feature level that it can read. */
  readonly featureLevel: number;
  /** The features that its daemon announces in the handshake with a peer. */
  readonly features: readonly string[];
}

export const presentBuild: Build = { ...modules, name: "present", features: [levelFeature(modules.featureLevel)] };

const commit = "711b12f";
let old: Build | undefined;

/** Loaded at the first call. It shares no module with the present build, not even Effect or msgpackr. */
export function oldBuild(): Build {
  if (old !== undefined) return old;
  const path = join(import.meta.dirname, "../../../../fixtures/releases", commit, "simulated-node.cjs.zst");
  const pieces = globSync(`${path}.*`).toSorted();
  const source = zstdDecompressSync(Buffer.concat(pieces.map((piece) => readFileSync(piece)))).toString();
  const loaded = { url: import.meta.url, filename: import.meta.filename, exports: {} as typeof modules };
  compileFunction(source, ["module", "require"], { filename: path }).call(undefined, loaded, createRequire(import.meta.url));
  old = { ...loaded.exports, name: commit, features: [levelFeature(loaded.exports.featureLevel)] };
  return old;
}
