/** What fills a node's disks. Agents load this file, so it has no Schema. */
import type { Part } from "./routes.ts";

/** The answer is a `Measurement`. */
export const diskContentsTopic = "disk-contents";

/** The kinds of what Aether keeps, with their titles. */
export const contentTitles = {
  volume: "volume",
  snapshots: "snapshots",
  replica: "replica",
  aside: "data set aside",
  instances: "files and logs",
  "removed-logs": "logs of removed instances",
  images: "container images",
  "artifact-cache": "cached artifacts",
  "backup-cache": "cache of volume backups",
  transfers: "copies under way",
  history: "history and state",
  backups: "backups of the cluster",
  artifacts: "artifacts in use",
  "unused-artifacts": "unused artifacts",
  "old-builds": "old builds",
  releases: "versions of Aether",
  telemetry: "telemetry",
  retired: "former data",
  other: "other files of Aether",
} as const;
export type ContentKind = keyof typeof contentTitles;

/** So many of the largest parts of a disk have a name. The others are summed up by their kind. */
const namedPartsMax = 40;

/** One part for each kind and name, the largest first. */
export function sumParts(parts: readonly Part[]): readonly Part[] {
  const sums = sumEqual(parts.filter(({ bytes }) => bytes > 0));
  return sumEqual(sums.map((part, rank) => (rank < namedPartsMax ? part : { kind: part.kind, bytes: part.bytes })));
}

export const sumBytes = (parts: readonly Part[]): number => parts.reduce((sum, { bytes }) => sum + bytes, 0);

function sumEqual(parts: readonly Part[]): readonly Part[] {
  const groups = Map.groupBy(parts, ({ kind, name = "" }) => `${kind} ${name}`).values();
  const sums = Array.from(groups, (equal) => {
    const { kind, name } = equal[0] as Part;
    return { kind, ...(name !== undefined && { name }), bytes: sumBytes(equal) };
  });
  return sums.toSorted((a, b) => b.bytes - a.bytes);
}
