/** What a new subscription lacks before it can hold a cluster: registered services, and a resource group. */
import * as Schema from "effect/Schema";
import { asked } from "../contract/asked.ts";
import { carries, clusterLabels, labelKeys } from "../contract/labels.ts";
import { isOwnedBy } from "../contract/owned-resources.ts";
import type { Labels } from "../contract/provider.ts";
import { versions } from "./compute-api.ts";
import { groupId } from "./create-body.ts";
import { listDataDisks } from "./disks.ts";
import { changeObject, deleteObject, ObjectShape, readSettled, waitFor, type ObjectParts, type ObjectPath } from "./objects.ts";

/** A registration is free, and stays. Credentials that may not read it are expected to find it done. */
export async function registerService(parts: ObjectParts, service: string, signal: AbortSignal): Promise<void> {
  const isRegistered = async (): Promise<boolean> => {
    const state = await asked(() => parts.api.registration(service, signal));
    return state.kind !== "found" || state.value === "Registered";
  };
  if (await isRegistered()) return;
  const path = `/subscriptions/${parts.options.subscription}/providers/${service}/register`;
  await changeObject(parts, { method: "POST", path, version: versions.groups, body: {} }, signal);
  await waitFor(parts, `register ${service}`, signal, async () => ((await isRegistered()) ? true : null));
}

const groupPath = ({ options }: ObjectParts): ObjectPath => ({
  path: `/subscriptions/${options.subscription}/resourcegroups/${options.resourceGroup}`,
  version: versions.groups,
});

/** An existing group is used as it is. Only one that Aether makes gets the owner's tags. */
export async function ensureGroup(parts: ObjectParts, owner: Labels, signal: AbortSignal): Promise<void> {
  if ((await readSettled(parts, groupPath(parts), signal)) !== null) return;
  await changeObject(
    parts,
    { ...groupPath(parts), method: "PUT", body: { location: parts.options.region, tags: owner } },
    signal,
  );
}

const ContentShape = Schema.Struct({ ...ObjectShape.fields, name: Schema.optionalKey(Schema.String) });

const listContents = ({ rest, options }: ObjectParts, signal: AbortSignal) =>
  rest.list("list the resource group", `${groupId(options)}/resources`, versions.groups, ContentShape, signal);

/** The name of something that is not the cluster's, in a group that Aether has not made for it. A predecessor of the same name is no stranger. */
export async function findForeignObject(parts: ObjectParts, owner: Labels, signal: AbortSignal): Promise<string | null> {
  const own = clusterLabels(owner[labelKeys.cluster] ?? "");
  const group = await readSettled(parts, groupPath(parts), signal);
  if (carries(group?.tags ?? {}, own)) return null;
  const foreign = (await listContents(parts, signal)).find(({ tags = {} }) => !carries(tags, own));
  return foreign === undefined ? null : (foreign.name ?? "another object");
}

/** The tags of the group, if they match the selector and the group holds neither a disk that was kept nor anything of anybody else. */
export async function findOwnGroup(parts: ObjectParts, selector: Labels, signal: AbortSignal): Promise<Labels | null> {
  const { tags = {} } = (await readSettled(parts, groupPath(parts), signal)) ?? {};
  if (!isOwnedBy(tags, selector) || (await listDataDisks(parts, signal)).length > 0) return null;
  const contents = await listContents(parts, signal);
  return contents.every((one) => one.tags?.[labelKeys.clusterId] === tags[labelKeys.clusterId]) ? tags : null;
}

/**
 * Azure deletes a group with all that is in it, so only an empty one is deleted. The cluster's id does not count here, because a rebuilt
 * cluster takes over the group of its predecessor. False if the group stays, or was gone.
 */
export async function deleteEmptyGroup(parts: ObjectParts, owner: Labels, signal: AbortSignal): Promise<boolean> {
  const group = await readSettled(parts, groupPath(parts), signal);
  if (!carries(group?.tags ?? {}, clusterLabels(owner[labelKeys.cluster] ?? ""))) return false;
  // The disks are asked for by themselves, because the list of the group's contents lags in both directions.
  if ((await listDataDisks(parts, signal)).length > 0) return false;
  const contents = await waitFor(parts, `empty resource group ${parts.options.resourceGroup}`, signal, async () => {
    const listed = await listContents(parts, signal);
    // The list shows the cluster's deleted objects for a while.
    return listed.length > 0 && listed.every(({ tags = {} }) => isOwnedBy(tags, owner)) ? null : listed;
  });
  if (contents.length > 0) return false;
  await deleteObject(parts, groupPath(parts), signal);
  return true;
}
