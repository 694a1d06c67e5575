/** The one text of what is at stake, for plans, refusals, gates and dialogs. */
import { reject, type Rejection } from "../../kernel/command.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import { minuteText } from "../../kernel/text/day-text.ts";
import {
  nameOfStake,
  unconfirmedVolumes,
  type ServingAtStake,
  type Stakes,
  type VolumeAtStake,
} from "../../cluster/consent/shapes.ts";

/** A refusal lists so many volumes, and counts the rest. */
const refusalLinesMax = 10;

/** One line for each volume, then one for each thing that stops serving. The same stakes always give the same lines. */
export const formatStakes = ({ volumes, serving }: Stakes): readonly string[] => [
  ...volumes.map(formatVolumeAtStake),
  ...serving.map(formatServingAtStake),
];

export function formatVolumeAtStake(stake: VolumeAtStake): string {
  const { owner, insteadOfName = stake.insteadOf, backups, cloudDiskGiB } = stake;
  const name = nameOfStake(stake);
  if (stake.isUnreported === true)
    return `volume ${name} was empty when ${stake.node} last reported; whatever was written there since is deleted`;
  if (stake.isSetAside === true)
    return `the last writes to volume ${name} before its failover are deleted; only ${stake.node} has them`;
  if (backups !== undefined)
    return `volume ${name} loses backups sooner: ${backups.reason} (it has ${backups.count}, the oldest of ${minuteText(backups.oldestAt)})`;
  switch (stake.effect) {
    case "deleted":
      return `volume ${name} is deleted (${formatData(stake)})`;
    case "emptied":
      return `volume ${name} is emptied; its data (${formatData(stake)}) is kept for a day, while there is room`;
    case "unused":
      return `volume ${name} is left unused, with its data (${formatData(stake)})`;
    case "left-behind":
      return `volume ${name} stays on its disk, out of the cluster's reach (${formatData(stake)})`;
    case "handed-over":
      return `volume ${name} goes with its data from ${owner ?? "a removed application"} to ${stake.newOwner} (${formatData(stake)})`;
    default: {
      const place = cloudDiskGiB === undefined ? "" : `, on a billed cloud disk of ${cloudDiskGiB} GiB or more`;
      return `volume ${name} starts empty${place}${insteadOfName === undefined ? "" : `; the data is in ${insteadOfName}`}`;
    }
  }
}

/** `saysOnDisk` is for a text that also gives the size of a backup, which is often smaller. */
export function formatData(stake: VolumeAtStake, { saysOnDisk = false } = {}): string {
  const place = stake.node === null ? [] : [`on ${stake.node}`];
  const size = formatSize(stake);
  const data = saysOnDisk && stake.usedBytes !== null ? [`${size} on disk`, ...place] : [[size, ...place].join(" ")];
  return [...data, ...listSafeguards(stake)].join(", ");
}

function formatSize({ sizeBytes, usedBytes }: VolumeAtStake): string {
  const known = [usedBytes, sizeBytes === 0 ? null : sizeBytes].filter((bytes) => bytes !== null);
  return known.length === 0 ? "not measured" : known.map((bytes) => bytesText(bytes)).join(" of ");
}

function listSafeguards({ copiesOn = [], lastBackupAt }: VolumeAtStake): readonly string[] {
  const copies = copiesOn.length === 0 ? [] : [`a copy on ${copiesOn.join(" and ")}`];
  const backup = lastBackupAt === null ? "no backup" : `last backup ${minuteText(lastBackupAt)}`;
  return [...copies, backup];
}

export function formatServingAtStake({ name, stops, routes }: ServingAtStake): string {
  if (!stops) return `${name} no longer serves ${routes.join(", ")}`;
  return routes.length === 0 ? `${name} stops serving` : `${name} stops serving ${routes.join(", ")}`;
}

/** The ways to keep or get rid of the data without this change's effect. Each is a next step for a hint. */
export function adviseOn(volumes: readonly VolumeAtStake[]): readonly string[] {
  const handedOver = volumes.find(({ effect }) => effect === "handed-over");
  if (handedOver !== undefined) return [`to start empty, delete the data first: aether volume remove ${nameOfStake(handedOver)}`];
  if (volumes.some(({ effect }) => effect === "loses-backups"))
    return ["to keep the backups, leave the rules and the schedule as they were, or write keep_all = true"];
  const aside = volumes.find(({ isSetAside }) => isSetAside === true);
  if (aside?.isUnreported === true) return [`or start ${aside.node} again, so that it reports what it has`];
  if (aside !== undefined)
    return [`or take what you need from ${aside.node}, and delete the folder there: aether volume show ${nameOfStake(aside)}`];
  const renameHint = volumes.find((each) => each.renameHint !== undefined)?.renameHint;
  if (renameHint !== undefined) return [renameHint];
  if (volumes.some(isOfFurtherInstance))
    return ["each instance has its own data, unless the program replicates it: docs/guides/delivery/clustered-software.md"];
  const kept = volumes.find(({ effect }) => effect === "unused")?.volume ?? volumes.find((each) => each.insteadOf)?.insteadOf;
  const [from, , name] = kept?.split(".") ?? [];
  return name === undefined ? [] : [`if this is a rename, give the volume name = "${name}" and from = "${from}"`];
}

/** Such as db.1.data, while the data is in db.0.data. */
const isOfFurtherInstance = ({ volume, insteadOf }: VolumeAtStake): boolean => volume.replace(/\.\d+\./, ".0.") === insteadOf;

/** "--confirm-volume a,b". */
export const formatConfirmFlag = (volumes: readonly VolumeAtStake[]): string =>
  `--confirm-volume ${[...new Set(volumes.map(nameOfStake))].join(",")}`;

/** Null if `confirmed` names every volume that needs consent. */
export function consentRefusal(stakes: Stakes, confirmed: readonly string[] = []): Rejection | null {
  const missing = unconfirmedVolumes(stakes, confirmed);
  if (missing.length === 0) return null;
  const listed = missing.slice(0, refusalLinesMax);
  const rest = missing.length > listed.length ? [`and ${missing.length - listed.length} more`] : [];
  const consent = `if that is what you want, add ${formatConfirmFlag(listed)} (in the API: confirmVolumes)`;
  return reject(
    "conflict",
    `data is at stake: ${[...listed.map(formatVolumeAtStake), ...rest].join("; ")}`,
    [consent, ...adviseOn(missing)].join("; "),
  );
}
