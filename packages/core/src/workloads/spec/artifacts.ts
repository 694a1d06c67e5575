import type { Template, WorkloadSpec } from "./spec.ts";
import { volumeIdOf } from "./storage.ts";

type Entry = Template["volumes"][number];

/** The artifacts that a node must have before it starts an instance. */
export function artifactsOf(template: Template): readonly { readonly digest: string; readonly name: string }[] {
  const { artifact, image, vm, volumes, container } = template;
  const files = [artifact, image, vm?.kernel, vm?.initrd, vm?.cdrom, ...volumes.flatMap((volume) => [volume.image, volume.seed])];
  const assets = (container?.assets ?? []).map(({ file }) => file);
  return [...files, ...assets].flatMap((file) => (file !== undefined && "digest" in file ? [file] : []));
}

/**
 * The same without the images of a machine's volumes that have their data. Such an image is only copied into a new volume. `hasData` gets
 * the entry of each volume that begins as an image.
 */
export function artifactsStillNeeded(template: Template, hasData: (entry: Entry) => boolean): ReturnType<typeof artifactsOf> {
  if (template.kind !== "vm") return artifactsOf(template);
  const { image, ...rest } = template;
  const root = template.volumes.find(({ path }) => path === "/");
  const needsImage = image !== undefined && (root === undefined || !hasData(root));
  const volumes = template.volumes.filter((entry) => entry.image !== undefined && !hasData(entry));
  return artifactsOf({ ...rest, ...(needsImage && { image }), volumes });
}

/** The same for all instances of a workload. A daemon may get another instance at any time. `hasData` gets a volume's id. */
export function artifactsOfInstances(
  workload: string,
  { type, replicas }: Pick<WorkloadSpec, "type" | "replicas">,
  template: Template,
  hasData: (volume: string) => boolean,
): ReturnType<typeof artifactsOf> {
  if (type === "daemon" || template.kind !== "vm") return artifactsOf(template);
  const slots = Array.from({ length: Math.max(1, replicas) }, (_, slot) => String(slot));
  return artifactsStillNeeded(template, (entry) => slots.every((slot) => hasData(volumeIdOf(workload, slot, entry))));
}
