import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { readCatalog, readCatalogs, requestJob, type Session } from "../backup/api.ts";
import { awaitJob } from "./bring-back.ts";

/**
 * Backs up each volume that still waits for its first scheduled backup, as the schedule would: with its application or machine if it can, and
 * else alone. Returns the names of the volumes that have no backup afterwards. Their jobs say why.
 */
export async function makeFirstBackups(session: Session): Promise<readonly string[]> {
  const { api } = session;
  for (const volume of await listWithoutBackup(api)) {
    for (const request of [requestWhole, requestAlone]) {
      const { backups, nextBackupAt } = await readCatalog(api, volume.id);
      if (backups.length > 0 || nextBackupAt === null) break;
      for (const job of (await orNull(request(api, volume))) ?? []) await orNull(awaitJob(session, job));
    }
  }
  return (await listWithoutBackup(api)).map(({ id, fullName }) => fullName ?? id);
}

async function listWithoutBackup(api: Api): Promise<readonly VolumeShown[]> {
  const catalogs = await readCatalogs(api, undefined);
  const { items } = await allItems(api, volumesRoute, {});
  return items.filter(({ id, deleting }) => !deleting && (catalogs.get(id)?.backups.length ?? 0) === 0);
}

async function requestWhole(api: Api, { id, fullName, workload = "" }: VolumeShown): Promise<readonly string[]> {
  if ((await readWorkload(api, workload)).kind === "vm") {
    const instance = `${workload}.${id.split(".")[1] ?? 0}`;
    return [(await clientOf(api).vmBackups.create(instance, once({}))).answer.job];
  }
  const application = fullName?.split("/")[0];
  if (application === undefined) return [];
  return (await clientOf(api).applicationBackups.create(application, once({ body: {} }))).answer.jobs;
}

const requestAlone = async (api: Api, { id }: VolumeShown): Promise<readonly string[]> => [
  await requestJob(api, id, { kind: "backup" }),
];
