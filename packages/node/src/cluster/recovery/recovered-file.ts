/**
 * `<dataDir>/recovered.json` marks a folder that was given to a recovered cluster. No daemon may start on it while its parts are being
 * moved. And a daemon that is still configured for the old cluster must not retire the new parts as foreign data.
 */
import { join } from "node:path";
import { readIfThere, writePrivateFile } from "@aether/system/internal/durable-file";
import * as Schema from "effect/Schema";

const RecoveredFile = Schema.Struct({
  state: Schema.Literals(["moving", "done"]),
  /** The new cluster's. */
  clusterId: Schema.String,
  member: Schema.Number,
  /** The name of the folder within the data folder that the old member's parts are moved to. */
  retired: Schema.String,
  /** What was found and made, for people. */
  report: Schema.Unknown,
});
export type RecoveredFile = typeof RecoveredFile.Type;

const decode = Schema.decodeUnknownSync(Schema.fromJsonString(RecoveredFile));
const pathOf = (dataDir: string): string => join(dataDir, "recovered.json");

/** Null when there is none. Rejects when it is not as it was written: guessing could give a disk to the wrong cluster. */
export async function readRecovered(dataDir: string): Promise<RecoveredFile | null> {
  const text = await readIfThere(pathOf(dataDir));
  return text === null ? null : decode(text);
}

export const writeRecovered = (dataDir: string, file: RecoveredFile): Promise<void> =>
  writePrivateFile(pathOf(dataDir), `${JSON.stringify(file, null, 2)}\n`);

/** The file on a member that the cluster was recovered without. No cluster has this id, so daemons of every release refuse the folder. */
export const supersededMark: RecoveredFile = { state: "done", clusterId: "superseded", member: 0, retired: "", report: null };

/** Why a daemon of cluster `clusterId` may not start on this folder, or null. */
export async function refusedAsRecovered(dataDir: string, clusterId: string): Promise<string | null> {
  const found = await readRecovered(dataDir);
  if (found === null) return null;
  const again = "run aether cluster recover --from-member NODE again: it finishes";
  if (found.state === "moving")
    return `${dataDir} is being recovered into cluster ${found.clusterId}, and that was interrupted: ${again}`;
  if (found.clusterId === clusterId) return null;
  return `${dataDir} was recovered into cluster ${found.clusterId}, and this daemon is configured for ${clusterId}: ${again}`;
}
