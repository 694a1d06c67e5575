/** What a view says of work. */
import type { Assignment, PlacementView } from "@aether/core/internal/workloads/placement/assignment";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { artifactsStillNeeded } from "@aether/core/internal/workloads/spec/artifacts";
import { isReader, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { keptImagesInView } from "@aether/core/internal/workloads/pinned-image/view-key";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";
import { splitEnding } from "@aether/core/internal/workloads/names/words";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { successorsInView, type LoadOrder } from "@aether/core/internal/workloads/successor/view-key";
import type { View } from "../../ports.ts";
import type { NodeAssignment } from "../runtime/runtime.ts";

/** Ids become the names of folders, so only safe ones are accepted. */
export const isId = (id: string): boolean => /^[a-z0-9][\w.-]{0,200}$/.test(id);

export const placementsOf = (view: View): ReadonlyMap<string, PlacementView> =>
  new Map(placementsInView.entries(view).filter(([id]) => isId(id)));
export const volumesOf = (view: View): ReadonlyMap<string, VolumeOrder> =>
  new Map(volumesInView.entries(view).filter(([id]) => isId(id)));

/** The volume's one name. The id stays for a standalone volume, and if neither its order nor a placement here has the name. */
export function nameOfVolumeInView(view: View, id: string, { fullName }: VolumeOrder): string {
  if (fullName !== undefined) return fullName;
  const { name, ending } = splitEnding(id);
  const origin = assignmentsOf(view).find(({ workload, slot }) => workload === name && ending.startsWith(`.${slot}.`))?.origin;
  return origin === undefined ? id : `${origin.application}/${origin.service}${ending}`;
}

export const loadOrdersOf = (view: View): ReadonlyMap<string, LoadOrder> =>
  new Map(successorsInView.entries(view).filter(([id]) => isId(id)));

/** The images that the node keeps although no container has them. */
export function keptImagesOf(view: View): readonly string[] {
  const loadedAhead = [...loadOrdersOf(view).values()].flatMap(({ image }) => {
    if (image === undefined) return [];
    return "digest" in image ? image.digest : image.reference;
  });
  return [...loadedAhead, ...keptImagesInView.entries(view).map(([, { digest }]) => digest)];
}

export const assignmentsOf = (view: View): readonly Assignment[] =>
  [...placementsOf(view).values()].filter((one) => one.wanted !== "ended");

/** Without the image of a volume that has been used, or that a live migration brings. */
export const artifactsForStart = (view: View, { workload, slot, template, incoming }: NodeAssignment) =>
  artifactsStillNeeded(
    template,
    (entry) => incoming !== undefined || volumesInView.get(view, volumeIdOf(workload, slot, entry))?.used === true,
  );

/** The digests of the artifacts that the view's placements and successors need, and the tasks that are still on the node. */
export const keptArtifactsOf = (view: View, tasks: readonly Assignment[]): readonly string[] => [
  ...[...assignmentsOf(view), ...tasks].flatMap((each) => artifactsForStart(view, each).map(({ digest }) => digest)),
  ...[...loadOrdersOf(view).values()].flatMap(({ artifacts }) => artifacts),
];

/** The ids of the volumes that the assignment may write to. */
export const volumeIdsOf = ({ workload, slot, template }: Assignment): readonly string[] =>
  template.volumes.flatMap((entry) => (isReader(entry) ? [] : volumeIdOf(workload, slot, entry)));
