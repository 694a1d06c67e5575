/** The data of volumes that removing an installation would erase. ZFS, LVM and other locations are outside of it, and stay. */
import { plainLines } from "@aether/system/internal/start-program";
import { agentFolder, isClaimedBy, preamble } from "./scripts.ts";

export interface StoredVolume {
  readonly volume: string;
  /** What it takes on the disk, with its snapshots and with data that was set aside. */
  readonly bytes: number;
  /** The host has only the replica of a volume that is elsewhere. */
  readonly isReplica: boolean;
}

/**
 * Prints "KIBIBYTES NAME" for each entry of an agent's `volumes` folder that is not empty. Beside the volume ID lie entries `ID@…`. The script
 * leaves out those that are known to hold no data, so that an entry of a later release counts as data. Where counting takes too long, the size is
 * all that the file system holds.
 */
export const storedVolumesScript = (id: string): string => `${preamble}${isClaimedBy(id)} || exit 0
${listingScript([`${agentFolder}/volumes`, "/var/lib/aether/volumes"])}`;

export const listingScript = (folders: readonly string[]): string => `for folder in ${folders.join(" ")}; do
  [ -d "$folder" ] || continue
  cd "$folder"
  for name in *; do
    case $name in *@epoch | *@migration-* | *@scratch | *@trash | *@spool | *@changes) continue ;; esac
    [ -e "$name" ] && [ -n "$(ls -A "./$name")" ] || continue
    size=$(timeout 10 du -sk "./$name" 2>/dev/null | cut -f1)
    printf '%s %s\\n' "\${size:-$(df -k --output=used . | tail -n 1)}" "$name"
  done
done
`;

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
