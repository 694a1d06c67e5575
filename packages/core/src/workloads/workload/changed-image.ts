/** A disk that lasts gets its image once. Another image would either be ignored or replace the disk, so the file must say which it means. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { listKeptRootDisks, takesRootDisk } from "../placement/own-files.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { entryFor } from "../spec/storage.ts";
import { nameOfVolume } from "../names/resolve.ts";
import { workloads } from "./state.ts";

type Image = Template["image"];

const digestOf = (image: Image): string | undefined => (image !== undefined && "digest" in image ? image.digest : undefined);

export function changedImageRefusal(world: World, id: string, spec: WorkloadSpec): Rejection | null {
  const before = world.get(workloads, id)?.row.spec.template;
  if (before?.kind !== "vm" || spec.template.kind !== "vm") return null;
  const ownVolumes = world.by(volumes, "workload", id).filter(({ row }) => row.used && row.wanted === "kept");
  for (const volume of ownVolumes) {
    const oldImage = digestOf(imageOfVolume(id, before, volume.id));
    const newImage = digestOf(imageOfVolume(id, spec.template, volume.id));
    if (oldImage === undefined || newImage === undefined || oldImage === newImage) continue;
    return reject(
      "conflict",
      `the disk ${nameOfVolume(world, volume.id)} keeps its data, so it cannot get another image`,
      "to keep the disk, name its former image or none; to begin a new disk from this image, give its entry in [[volumes]] another name",
    );
  }
  // A root disk that is no volume holds only its differences from the image.
  const [kept] = takesRootDisk(spec) ? listKeptRootDisks(world, id) : [];
  if (kept === undefined || digestOf(before.image) === digestOf(spec.template.image)) return null;
  return reject(
    "conflict",
    `the root disk of ${id}.${kept.row.slot} keeps its data, so it cannot get another image`,
    'to keep the disk, name its former image; to discard it, write root_disk = "temporary"',
  );
}

function imageOfVolume(workload: string, template: Template, volume: string): Image {
  const entry = entryFor(workload, template.volumes, volume);
  return entry?.path === "/" ? template.image : entry?.image;
}
