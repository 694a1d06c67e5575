/** An instance that starts empty gets a job for each of its volumes. The job replaces the data as a restore does, so it can be undone. */
import { reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isApplicationVolume } from "../../workloads/placement/volume-users.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { instanceNameOf } from "../../workloads/workload/stopped-instances.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { volumeIdOf } from "../../workloads/spec/storage.ts";
import { VolumeJobRequested } from "../job/events.ts";
import { parentOf } from "../job/state.ts";
import type { VolumeAtStake } from "../../cluster/consent/shapes.ts";
import { describeVolume } from "../consent/volume.ts";
import { volumes, writerOf, type Volume } from "../volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { cancelJobsInTheWay } from "./decide.ts";
import { whyNotKept } from "./replaced-data.ts";
import { jobRefusal } from "./request-refusals.ts";
import { request } from "./request.ts";
import { jobId } from "./review.ts";

const task = { kind: "empty" } as const;

export function requestEmptying(
  world: World,
  workload: Workload,
  slot: string,
  { bits }: DecideContext,
): { readonly events: readonly DomainEvent[]; readonly jobs: readonly string[] } | Rejection {
  const { template } = workload.row.spec;
  const name = instanceNameOf(world, workload, slot);
  // What the instance only reads is another's data, and so is a volume of the application.
  // After a rollback the entry of a volume that the application has taken over looks like the instance's own, so the id decides.
  const entries = template.volumes.filter(
    (entry) => entry.readOnly !== true && !isApplicationVolume(world, volumeIdOf(workload.id, slot, entry)),
  );
  if (entries.length === 0) return reject("conflict", `${name} has no volume of its own`, "leave out --empty");
  const own = entries
    .flatMap((entry) => world.get(volumes, volumeIdOf(workload.id, slot, entry)) ?? [])
    .filter((volume) => volume.row.used && volume.row.wanted === "kept" && writerOf(volume) === workload.id);
  const [first] = own;
  if (first !== undefined && template.kind === "vm")
    return reject(
      "conflict",
      `${name} is a machine, whose disks are recreated from their images`,
      `to delete one: aether volume remove ${nameOfVolume(world, first.id)}`,
    );
  const [refusal] = own.flatMap((volume) => emptyingRefusal(world, workload, volume) ?? []);
  if (refusal !== undefined) return refusal;

  const jobs = own.map(({ id }) => jobId(id, bits));
  const cancellations = cancelJobsInTheWay(
    world,
    own.map(({ id }) => id),
    () => task,
  );
  return { events: [...cancellations, ...jobs.map((id) => request(world, id, task))], jobs };
}

function emptyingRefusal(world: World, workload: Workload, { id, row: { node } }: Volume): Rejection | null {
  if (!isResponding(world, node))
    return reject(
      "conflict",
      `${nameOfVolume(world, id)} is on ${node}, which does not answer`,
      `to give its data up: aether volume remove ${nameOfVolume(world, id)}`,
    );
  return jobRefusal(world, workload, id, task);
}

/** The volumes that these events empty. One whose data cannot be kept counts as deleted. */
export function findEmptiedVolumes(world: World, events: readonly DomainEvent[]): readonly VolumeAtStake[] {
  return events.flatMap((event) => {
    const isEmptying = event.type === VolumeJobRequested.type && (event as typeof VolumeJobRequested.Type).task.kind === "empty";
    const volume = isEmptying ? world.get(volumes, parentOf(event.id)) : undefined;
    if (volume === undefined) return [];
    const effect = whyNotKept(world, [volume.id], volume.row.node) === null ? "emptied" : "deleted";
    return { ...describeVolume(world, volume, effect), needsConsent: true };
  });
}
