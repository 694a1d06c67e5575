/** Consent for erasing a host's disk. The host itself says what it has: the cluster may have no record of data that a former node has left. */
import type { StoredVolume } from "@aether/cloud/internal/hosts/stored-volumes";
import type { VolumeAtStake } from "@aether/core/internal/cluster/consent/shapes";
import { confirmStakes } from "../../base/terminal/confirm-stakes.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export interface Erasure {
  readonly host: string;
  readonly stored: readonly StoredVolume[];
  readonly lastBackups: ReadonlyMap<string, number>;
}

/** Names the volumes, and asks for each that `confirmed` lacks. */
export async function confirmErasure(
  shell: Shell,
  { host, stored, lastBackups }: Erasure,
  confirmed: readonly string[],
): Promise<void> {
  const volumes = stored.map(({ volume, bytes }): VolumeAtStake => ({
    volume,
    effect: "deleted",
    needsConsent: true,
    node: host,
    sizeBytes: bytes,
    usedBytes: null,
    lastBackupAt: lastBackups.get(volume) ?? null,
    owner: null,
  }));
  await confirmStakes(shell, { volumes, serving: [] }, confirmed);
}

/**
 * Those that keep a node's installation from being removed. A replica does not: the cluster lets a node go only while the primary answers,
 * or after a person has given the volume up.
 */
export const unconfirmedData = (stored: readonly StoredVolume[], givenUp: readonly string[]): readonly StoredVolume[] =>
  stored.filter(({ volume, isReplica }) => !isReplica && !givenUp.includes(volume));
