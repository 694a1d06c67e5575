/** The data of volumes that removing an installation would erase. ZFS, LVM and other locations are outside of it, and stay. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { plainLines } from "@aether/system/internal/start-program";
import { agentFolder, isClaimedBy, preamble } from "./scripts.ts";

const listVolumesSource = embed(import.meta.url, "./scripts/list-volumes.sh");

export interface StoredVolume {
  readonly volume: string;
  /** What it takes on the disk, with its snapshots and with data that was set aside. */
  readonly bytes: number;
  /** The host has only the replica of a volume that is elsewhere. */
  readonly isReplica: boolean;
}

export const storedVolumesScript = (id: string): string => `${preamble}${isClaimedBy(id)} || exit 0
${listingScript([`${agentFolder}/volumes`, "/var/lib/aether/agent/volumes", "/var/lib/aether/volumes"])}`;

export const listingScript = (folders: readonly string[]): string => fillScript(listVolumesSource, { folders });

export function parseStoredVolumes(printed: string): readonly StoredVolume[] {
  const found = new Map<string, StoredVolume>();
  for (const line of plainLines(printed)) {
    const [, kibibytes, volume, suffix] = /^(\d+) ([^@]+)(@.*)?$/.exec(line) ?? [];
    if (volume === undefined) continue;
    const { bytes, isReplica } = found.get(volume) ?? { bytes: 0, isReplica: true };
    found.set(volume, { volume, bytes: bytes + Number(kibibytes) * 1024, isReplica: isReplica && suffix === "@replica" });
  }
  return [...found.values()];
}
