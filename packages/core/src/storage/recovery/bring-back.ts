/**
 * Carries out a plan of plan.ts, for the command and for the dashboard. A volume that fails holds up no other. Each step first reads what
 * an interrupted run has left, so a run needs no record.
 */
import { consentToLoss, type LossConsent } from "../backup/restore-consent.ts";
import type { CatalogShown } from "../backup/shapes.ts";
import type { JobTask } from "../job/shapes.ts";
import type { VolumeShown } from "../volume/shapes.ts";
import { findOpenRestore, orderRecoveries, type BackupSource, type VolumeRecovery } from "./plan.ts";

/** How a client of the API asks and waits. A wait rejects unless its work succeeds. */
export interface RecoveryClient {
  readVolume(volume: string): Promise<VolumeShown>;
  readCatalog(volume: string): Promise<CatalogShown>;
  /** Asked again before each promotion and restore: a volume that has come back since the plan may have new writes. */
  isLost(volume: string): Promise<boolean>;
  requestPromotion(volume: string, body: { readonly maxLossMs: number }): Promise<unknown>;
  awaitPromotion(volume: string, from: string, to: string): Promise<void>;
  /** Resolves with the job's id. */
  requestJob(volume: string, task: JobTask, consent: LossConsent): Promise<string>;
  awaitRestore(job: string): Promise<void>;
  /** Throws an error that is a defect. */
  describeFailure(error: unknown): string;
}

export interface NotBack {
  readonly volume: string;
  readonly what: string;
  readonly command: string;
}

export async function bringVolumesBack(client: RecoveryClient, plan: readonly VolumeRecovery[]): Promise<readonly NotBack[]> {
  const notBack: NotBack[] = [];
  for (const { volume, name, source } of orderRecoveries(plan)) {
    try {
      if (source.kind === "replica" && (await client.isLost(volume))) await promote(client, volume, source.node);
      if (source.kind === "backup") await restoreIfLost(client, volume, source);
      if (source.kind === "none") notBack.push({ volume, what: `${name}: ${source.why}`, command: source.command });
    } catch (error) {
      notBack.push({
        volume,
        what: `${name}: ${client.describeFailure(error)}`,
        command: source.kind === "replica" ? `aether volume promote ${name}` : `aether volume restore ${name}`,
      });
    }
  }
  return notBack;
}

async function promote(client: RecoveryClient, volume: string, to: string): Promise<void> {
  const { node: from, replication } = await client.readVolume(volume);
  if (from === to) return;
  // The person has accepted this copy. The estimate of what it lacks has grown since, until the fence.
  if (replication?.promoting !== true) await client.requestPromotion(volume, { maxLossMs: Number.MAX_SAFE_INTEGER });
  await client.awaitPromotion(volume, from, to);
}

async function restoreIfLost(client: RecoveryClient, volume: string, { backup, replay }: BackupSource): Promise<void> {
  // The catalog is read first, so that a node which returns after `isLost` is refused by the member.
  const catalog = await client.readCatalog(volume);
  if (!(await client.isLost(volume))) return;
  const task = { kind: "restore", from: volume, backup, ...(replay && { replay }) } as const;
  await client.awaitRestore(findOpenRestore(catalog)?.id ?? (await client.requestJob(volume, task, consentToLoss([catalog]))));
}
