/** The logs that a node has: those of its tasks in `tasks/`, and those of removed instances in `logs/`, each with its labels. */
import { mkdir, rename, stat } from "node:fs/promises";
import { join } from "node:path";
import { isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { logLabelsOf, type LogLabels } from "@aether/core/internal/workloads/logs/labels";
import { selectsLog, type LogSelector } from "@aether/core/internal/workloads/logs/search";
import { ifMissing, listFolder, readIfThere } from "@aether/system/internal/durable-file";
import { labelsName, logName } from "../runtime/log-format.ts";

export const removedFolderName = "logs";

export interface KeptLog {
  readonly placement: string;
  /** For `readLines`. It changes once, when the instance is removed; cursors stay valid. */
  readonly folder: string;
  /** A removed instance's log no longer grows. */
  readonly isRemoved: boolean;
  readonly labels: LogLabels;
  /** False for a log that was stored without labels. They then come from its name, and its tenant is unknown. */
  readonly isLabelled: boolean;
}

/** A log that is moved meanwhile is listed once, because `tasks` is read first. */
export async function listKeptLogs(dataDir: string, isWanted: (placement: string) => boolean = () => true): Promise<KeptLog[]> {
  const found = new Map<string, KeptLog>();
  for (const parent of ["tasks", removedFolderName])
    for (const placement of await listFolder(join(dataDir, parent))) {
      if (placement.startsWith(".") || !isWanted(placement)) continue;
      const folder = join(dataDir, parent, placement);
      const stored = parseJson((await readIfThere(join(folder, labelsName))) ?? "");
      const [workload = "", slot = ""] = placement.split(".");
      const isLabelled = isRecord(stored);
      const labels = isLabelled ? (stored as unknown as LogLabels) : logLabelsOf({ workload, slot, tenant: null });
      found.set(placement, { placement, folder, isRemoved: parent === removedFolderName, labels, isLabelled });
    }
  return [...found.values()];
}

/** Labels are written when a task begins, so their time says whether the log is older than the caller's tenant. */
export async function isSelected(selector: LogSelector, log: KeptLog): Promise<boolean> {
  if (!selectsLog(selector, log)) return false;
  if (selector.tenantSetAtMs === undefined || selector.placements.includes(log.placement)) return true;
  const labels = await stat(join(log.folder, labelsName)).catch(ifMissing(undefined));
  return labels !== undefined && labels.mtimeMs >= selector.tenantSetAtMs;
}

/** The rename keeps the files' identities, and so their cursors. An empty log is not kept. */
export async function keepRemovedLog(dataDir: string, placement: string): Promise<void> {
  const folder = join(dataDir, "tasks", placement);
  const files = await Promise.all([logName, `${logName}.1`].map((name) => stat(join(folder, name)).catch(ifMissing(undefined))));
  if (!files.some((file) => file !== undefined && file.size > 0)) return;
  await mkdir(join(dataDir, removedFolderName), { recursive: true, mode: 0o700 });
  await rename(folder, join(dataDir, removedFolderName, placement));
}
