/** What is lost if the disk of a volume's node fails now. Snapshots do not count, because they are on that disk. */
import { secondText } from "@aether/core/internal/kernel/text/day-text";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { lossText } from "../../base/placement/volumes.ts";
import { momentText } from "../../base/terminal/moment.ts";

type Catalog = Pick<CatalogShown, "backups" | "hasCurrentLog" | "log"> | null;

const hasBackup = (catalog: Catalog): boolean => catalog !== null && catalog.backups.length > 0;

/** For `volume list`. A replica comes before a backup, because a failover takes the replica. */
export function mayLoseCell({ driver, disk, lost, replication, copies = [] }: VolumeShown, catalog: Catalog): string {
  if (isShared(driver)) return "-";
  if (disk !== undefined && lost === undefined) return "nothing";
  if (copies.slice(1).some(({ state }) => state === "current") || replication?.standby?.isInSync === true) return "nothing";
  if (replication?.lossMs != null) return spanText(replication.lossMs);
  if (catalog?.hasCurrentLog === true) return "last minute";
  if (catalog?.log?.recovery !== undefined) return `since ${momentText(catalog.log.recovery.at)}`;
  return hasBackup(catalog) ? "since backup" : "all";
}

/** For `volume show`. `lossMs` is null while the replica has no copy. */
export function mayLoseFact(lossMs: number | null, catalog: Catalog): string {
  if (lossMs !== null) return lossText(lossMs);
  if (catalog?.hasCurrentLog === true) return "the last minute of writes";
  const recovery = catalog?.log?.recovery;
  if (recovery !== undefined) return `the writes since ${secondText(recovery.at)}, where its copied log ends`;
  return hasBackup(catalog) ? "the writes since its last backup" : lossText(null);
}
