import type { VolumeShown } from "./shapes.ts";

/**
 * The volumes of which an unreported agent may have newer data, because its replica may have been promoted in entries that the recovery
 * lost. A cluster made from a backup does not know the replica's node, so there any such agent may. It is no help that the primary has not
 * reported either: it would start the instance when it returns.
 */
export const volumesInDoubt = (
  volumes: readonly Pick<VolumeShown, "id" | "node" | "replication">[],
  unreported: readonly string[],
): readonly string[] =>
  volumes.flatMap(({ id, node, replication }) => {
    if (replication === null) return [];
    const mayHold = (agent: string): boolean => agent !== node && (replication.node === null || replication.node === agent);
    return unreported.some(mayHold) ? [id] : [];
  });
