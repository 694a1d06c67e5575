/**
 * The volumes that `aether cluster destroy` deletes, and the consent to that. A volume needs consent unless it has a backup that outlives
 * the cluster. If the members cannot list the volumes, any disk may hold the only copy of one, so only `--volumes` agrees.
 */
import { noStakes, unconfirmedVolumes, type Stakes, type VolumeAtStake } from "@aether/core/internal/cluster/consent/shapes";
import { findRecoverable } from "@aether/core/internal/storage/backup/newest";
import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import { formatConfirmFlag } from "@aether/core/internal/storage/consent/text";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import type { Api } from "../../base/context/api.ts";
import { withClusterNamed, type Connection } from "../../base/context/connection.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { orNull } from "../../base/placement/read.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { confirmedVolumes, stakesText } from "../../base/terminal/confirm-stakes.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { isExport, isOnCloudDisk } from "@aether/core/internal/workloads/spec/drivers";
import type { Destruction, DoomedCluster } from "../provision/destruction.ts";

export interface DoomedVolumes {
  readonly stakes: Stakes;
  /** False if no quorum has vouched for the list. */
  readonly isComplete: boolean;
  /** Folders with backups that are deleted too. Their backups do not count. */
  readonly doomedRepositories: readonly string[];
  /** The volumes of which a node has set other data aside. No backup has that data. */
  readonly withDataSetAside: readonly string[];
}

const timeoutMs = 5_000;
const catalogsRoute = listRoute("volumeBackups", "list", "volumes", ({ volume }) => volume);
const noVolumes: DoomedVolumes = { stakes: noStakes, isComplete: true, doomedRepositories: [], withDataSetAside: [] };
const unknownVolumes: DoomedVolumes = { ...noVolumes, isComplete: false };

export async function findDoomedVolumes(
  { shell, name, journal }: DoomedCluster,
  destruction: Destruction,
): Promise<DoomedVolumes> {
  // A bootstrap that was refused has drawn no id, so the machines that were found by the name are another cluster's.
  const hasRunNothing = journal?.formed === false && journal.identity !== null;
  // A destruction that was interrupted has had its consent.
  if (destruction.nodes.length === 0 || hasRunNothing || journal?.state === "destroying") return noVolumes;
  let found = unknownVolumes;
  const read = async ({ api }: Connection): Promise<void> => {
    // One member's own list is better than none, if the quorum then fails to answer.
    found = await readVolumes(api, destruction, true);
    found = await readVolumes(api, destruction, false);
  };
  await orNull(withClusterNamed(shell.home, name, read));
  return found;
}

async function readVolumes(api: Api, { erasedPath, erasesShared }: Destruction, stale: boolean): Promise<DoomedVolumes> {
  const { items: volumes } = await allItems(api, volumesRoute, { stale, timeoutMs });
  // Cloud disks stay without a consent of their own (cloud/doomed-disks.ts).
  const onMachines = volumes.filter(mayHoldData).filter(({ driver, lost }) => !isOnCloudDisk(driver) && lost === undefined);
  const doomed = onMachines.filter(
    ({ driver, deleting }) => !deleting && (!isShared(driver) || (!isExport(driver) && erasesShared === true)),
  );
  const catalogs = doomed.length === 0 ? [] : (await allItems(api, catalogsRoute, { stale, timeoutMs })).items;
  const erased = new Set(catalogs.flatMap(({ repository }) => (repository?.startsWith(erasedPath) === true ? repository : [])));
  const lasting = new Map(catalogs.filter(({ repository }) => !erased.has(repository ?? "")).map((each) => [each.volume, each]));
  return {
    stakes: { volumes: doomed.map((volume) => toStake(volume, lasting.get(volume.id))), serving: [] },
    isComplete: !stale,
    doomedRepositories: [...erased],
    withDataSetAside: doomed.filter(hasDataSetAside).map(({ id, fullName = id }) => fullName),
  };
}

/** Exported for its test. */
export const mayHoldData = (volume: Pick<VolumeShown, "isEmpty" | "isUnreported" | "leftovers">): boolean =>
  volume.isEmpty !== true || volume.isUnreported === true || hasDataSetAside(volume);

/** A node that has not reported its folders may have some. */
const hasDataSetAside = ({ leftovers }: Pick<VolumeShown, "leftovers">): boolean =>
  leftovers.some(({ folders }) => folders === null || folders.length > 0);

/** Only a backup from which the volume would come back has its data. Exported for its test. */
export function toStake(
  volume: Pick<VolumeShown, "id" | "fullName" | "node" | "sizeBytes" | "usedBytes" | "leftovers">,
  catalog: Pick<CatalogShown, "backups"> | undefined,
): VolumeAtStake {
  const { id, fullName, node, sizeBytes, usedBytes } = volume;
  const lastBackupAt = findRecoverable(catalog?.backups ?? [])?.at ?? null;
  const hasNode = node !== "";
  return {
    volume: id,
    ...(fullName !== undefined && { fullName }),
    effect: "deleted",
    needsConsent: (hasNode && lastBackupAt === null) || hasDataSetAside(volume),
    node: hasNode ? node : null,
    sizeBytes,
    usedBytes: usedBytes ?? null,
    lastBackupAt,
    owner: null,
  };
}

/** Empty, or lines that end with a line feed. */
export function formatDoomedVolumes({ stakes, isComplete, doomedRepositories, withDataSetAside }: DoomedVolumes): string {
  const lines = doomedRepositories.map(
    (path) => `The backups in ${printable(path)} do not count: the folder may be deleted too.\n`,
  );
  for (const name of withDataSetAside)
    lines.push(`Data of ${name} that was set aside is deleted too, and no backup has it. See: aether volume show ${name}\n`);
  if (!isComplete) lines.push("The cluster does not answer, so it may have volumes without a backup that are not listed here.\n");
  return stakesText(stakes) + lines.join("");
}

/** The fields of a dry run's JSON. */
export const showDoomedVolumes = ({ stakes, isComplete }: DoomedVolumes) => ({ stakes, areStakesComplete: isComplete });

/** Prints the volumes, and asks for the cluster's name. `--yes` names no volume, so it is enough only if none needs consent. */
export async function confirmDestruction(
  call: Invocation,
  shell: Shell,
  name: string,
  { question, sparesDisks = false }: Pick<Destruction, "question" | "sparesDisks">,
  volumes: DoomedVolumes,
): Promise<void> {
  shell.err(formatDoomedVolumes(volumes));
  const refusal = call.switched("volumes") ? undefined : findRefusal(volumes, confirmedVolumes(call), sparesDisks);
  if (refusal !== undefined && !shell.inIsTerminal) throw refusal;
  await confirmByName(shell, `this ${question}`, name, call.switched("yes") && refusal === undefined);
}

function findRefusal(
  { stakes, isComplete }: DoomedVolumes,
  confirmed: readonly string[],
  sparesDisks: boolean,
): Failure | undefined {
  const ofDisks = sparesDisks ? "; --volumes deletes the cloud disks too, unless you add --machines-only" : "";
  if (!isComplete) {
    const hint = `to list them, first: aether cluster start; to delete them whatever they hold, add --yes --volumes${ofDisks}`;
    return new Failure(
      exit.rejected,
      "this deletes volumes that cannot be listed, and there is no terminal to confirm it on",
      hint,
    );
  }
  const missing = unconfirmedVolumes(stakes, confirmed).filter(({ volume, fullName = volume }) => !confirmed.includes(fullName));
  if (missing.length === 0) return undefined;
  return new Failure(
    exit.rejected,
    `this deletes ${counted(missing.length, "volume")} with data that no backup has, and there is no terminal to confirm it on`,
    `back the data up first; only to give it up, add --yes with --volumes, or with ${formatConfirmFlag(missing)}${ofDisks}`,
  );
}
