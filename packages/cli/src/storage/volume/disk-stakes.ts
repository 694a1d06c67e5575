/** What is lost with a node's disk, and a person's consent to that (docs/guides/storage/data-protection.md). */
import { findRecoverable } from "@aether/core/internal/storage/backup/newest";
import {
  nameOfStake,
  unconfirmedVolumes,
  withDiskKept,
  type Stakes,
  type VolumeAtStake,
} from "@aether/core/internal/cluster/consent/shapes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import { confirmStakes } from "../../base/terminal/confirm-stakes.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readCatalogs } from "../backup/api.ts";
import { readNode } from "../../base/members/row.ts";

export const readDiskStakes = (api: Api, node: string): Promise<Stakes> => clientOf(api).stakes.node(node);

/** Shows what the node's disk has, and asks for each volume that `confirmed` lacks. Resolves with the ids of all that are given up. */
export async function confirmDiskLoss(
  api: Api,
  shell: Shell,
  node: string,
  confirmed: readonly string[],
  disk: "erased" | "kept" = "erased",
): Promise<readonly string[]> {
  const stakes = await readDiskStakes(api, node);
  const wayToKeep = await findWayToKeep(api, node, unconfirmedVolumes(stakes, confirmed));
  const { confirmVolumes = [] } = await confirmStakes(
    shell,
    disk === "kept" ? withDiskKept(stakes) : stakes,
    confirmed,
    wayToKeep,
  );
  return confirmVolumes;
}

/** The step that saves these volumes of the node. Undefined if there are none. */
export async function findWayToKeep(api: Api, node: string, volumes: readonly VolumeAtStake[]): Promise<string | undefined> {
  const first = volumes.find(({ isSetAside }) => isSetAside !== true);
  if (first === undefined) return undefined;
  const row = await orNull(readNode(api, node));
  if (row?.agent?.contact === "reachable") return `to keep the data, move it first: aether volume migrate ${nameOfStake(first)}`;
  const canComeBack = volumes.some(({ lastBackupAt, copiesOn = [] }) => lastBackupAt !== null || copiesOn.length > 0);
  return canComeBack
    ? `first bring the data back on other nodes: aether node recover ${node}`
    : `there is no copy and no backup, so to keep the data, bring the host of ${node} back`;
}

/** By the volume's id, for those that have a backup. */
export async function readLastBackups(api: Api): Promise<ReadonlyMap<string, number>> {
  const catalogs = [...(await readCatalogs(api, undefined)).values()];
  return new Map(
    catalogs.flatMap(({ volume, backups }) => {
      const backup = findRecoverable(backups);
      return backup === undefined ? [] : [[volume, backup.at] as const];
    }),
  );
}
