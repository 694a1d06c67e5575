/** What a restore does to the present data of volumes, read from their catalogs. An application's route gives the same in one answer. */
import { consentToLoss, type LossConsent } from "@aether/core/internal/storage/backup/restore-consent";
import { fateText, formatPlannedSecrets } from "@aether/core/internal/storage/backup/sets/plan-text";
import type { RestorePlan, Undo } from "@aether/core/internal/storage/backup/shapes";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { readVolume } from "../../base/placement/volumes.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { readCatalog, type Session } from "./api.ts";

export interface Plan {
  /** Only of the volumes that have data. */
  readonly plans: readonly RestorePlan[];
  /** In lines. */
  readonly fates: string;
  readonly secrets: string;
  readonly consent: LossConsent;
}

/** The entrances hold no request for a restore, which may take long. */
export const failingRequestsLine =
  "requests that need this data fail from the stop of its instances until they are ready again\n";

interface Target {
  /** The node that gets the restored data, if the restore names one. */
  readonly node?: string | undefined;
  /** When the restored data was that of these volumes, if that is known. */
  readonly dataAt?: number | undefined;
}

export async function readPlan({ api }: Session, volumes: readonly string[], { node, dataAt }: Target = {}): Promise<Plan> {
  const planned: { volume: string; restorePlan: RestorePlan }[] = [];
  let fates = "";
  let isInUse = false;
  for (const volume of volumes) {
    const { restorePlan, fullName = volume } = await readCatalog(api, volume);
    if (restorePlan === undefined) continue;
    const present = await readVolume(api, volume);
    isInUse ||= present?.inUse === true;
    const mayMove = node !== undefined && restorePlan.staysOn === undefined;
    const staysBehind = mayMove && present !== undefined && present.node !== node && !isShared(present.driver);
    const fate = staysBehind ? `is set aside on ${present.node}` : fateText(restorePlan);
    fates += `the present data of ${fullName} (${restorePlan.replaces}) ${fate}\n`;
    planned.push({ volume, restorePlan });
  }
  if (isInUse) fates += failingRequestsLine;
  const plans = planned.map(({ restorePlan }) => restorePlan);
  return { plans, fates, secrets: formatPlannedSecrets(plans, dataAt), consent: consentToLoss(planned) };
}

/** The way back to the data that the volume's last restore has replaced. */
export async function requireUndo({ api }: Session, volume: string): Promise<Undo> {
  const { undo, fullName = volume } = await readCatalog(api, volume);
  if (undo !== undefined) return undo;
  throw new Failure(
    exit.notFound,
    `${fullName} has no data that a restore has replaced; that is kept for a day while there is room, or on its former node once that answers`,
    `for its backups and snapshots: aether volume backup list ${fullName}`,
  );
}
