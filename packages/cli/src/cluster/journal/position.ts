/** `clusters/<name>/synced.json`: how much of the log this computer's journal has. */
import { join } from "node:path";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import type { ClusterFolder } from "../../base/home/home.ts";

export interface Position {
  /** The log index that was read last. */
  readonly index: number;
  /** The revision of the host record that the journal is based on. */
  readonly revision: number;
  /** This computer has signed its own certificate, and no quorum has recorded that yet. */
  readonly owesAudit: boolean;
}

const pathOf = ({ root }: ClusterFolder): string => join(root, "synced.json");

/** Without a readable file the journal counts as older than any record. */
export async function readPosition(folder: ClusterFolder): Promise<Position> {
  const stored = parseJson((await readIfThere(pathOf(folder))) ?? "");
  return { index: 0, revision: 0, owesAudit: false, ...(isRecord(stored) && stored) };
}

export async function updatePosition(folder: ClusterFolder, change: Partial<Position>): Promise<void> {
  await writeDurably(pathOf(folder), `${JSON.stringify({ ...(await readPosition(folder)), ...change })}\n`, 0o600);
}
