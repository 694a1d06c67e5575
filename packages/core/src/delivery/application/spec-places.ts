/** Where the cluster stores the specs of one service or job. Its id is called the *owner* here. */
import type { World } from "../../kernel/world.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { listPlacesOfWorkload, type SpecPlace } from "../../workloads/workload/rewording.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { DeploymentReworded } from "../deployment/events.ts";
import { deploymentsOf } from "../deployment/state.ts";
import { isFinal } from "../deployment/transitions.ts";
import { ReleasePlace, ServiceReworded } from "./events.ts";
import { services } from "./state.ts";

export interface OwnedPlace extends SpecPlace {
  /** Absent for a workload of a service: an earlier holder of the service's id may have left it. */
  readonly application?: string | undefined;
  /** Only a rollback or a recovery would run it again. */
  readonly isPast: boolean;
}

export function listOwnedWorkloads(world: World, owner: string): readonly Workload[] {
  const job = world.get(workloads, owner);
  return [...world.by(workloads, "service", owner), ...(job?.row.spec.application === undefined ? [] : [job])];
}

/** The releases come first. */
export function listSpecPlaces(world: World, owner: string): readonly OwnedPlace[] {
  const service = world.get(services, owner)?.row;
  const application = service?.application;
  const ofService = ReleasePlace.literals.flatMap((place): readonly OwnedPlace[] => {
    const spec = service?.[place]?.spec;
    if (spec === undefined) return [];
    return [{ spec, application, isPast: false, reword: (template) => ServiceReworded.of(owner, { place, template }) }];
  });
  const ofDeployments = deploymentsOf(world, owner).map(({ id, row }): OwnedPlace => ({
    spec: row.release.spec,
    application,
    isPast: isFinal(row.state),
    reword: (template) => DeploymentReworded.of(id, { template }),
  }));
  const ofWorkloads = listOwnedWorkloads(world, owner).flatMap((workload) =>
    listPlacesOfWorkload(workload).map((place) => ({
      ...place,
      application: place.spec.application,
      isPast: isRemoved(workload.row.wanted),
    })),
  );
  return [...ofService, ...ofDeployments, ...ofWorkloads];
}
