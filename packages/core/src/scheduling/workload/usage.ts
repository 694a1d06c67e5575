/** What instances use at this moment. The figures are in no row: a member asks the agents. */
import * as Schema from "effect/Schema";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { Count, named } from "../../kernel/route-shapes.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { liveStates, placements, type Placement } from "../../workloads/placement/state.ts";
import { Resources } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { servicesOfApplication } from "../../workloads/workload/owned.ts";
import { InstanceShown } from "../../workloads/workload/shapes.ts";
import { showInstance } from "./show.ts";
import { visibleWorkload, noWorkload } from "../../workloads/tenant/tenant-visibility.ts";

const Figure = Schema.NullOr(Count);
export const MeasuredUsage = Schema.Struct({ cpuMillis: Figure, memoryBytes: Figure, diskBytes: Figure });

const { name, fullName, placement, workload, node, state, restarts } = InstanceShown.fields;
export const InstanceUsageShown = named(
  "InstanceUsage",
  Schema.Struct({
    name,
    fullName,
    placement,
    workload,
    node,
    state,
    restarts,
    reserved: Resources,
    usage: Schema.NullOr(MeasuredUsage),
  }),
);
export type InstanceUsageShown = typeof InstanceUsageShown.Type;

const instancesMax = 10_000;

/** The caller's instances that have not ended, without their usage. `workload` may be a service, with all of its releases, or else an application. */
export function instancesToMeasure(
  world: World,
  caller: Pick<Identity, "name">,
  only: { readonly workload?: string; readonly node?: string },
): readonly InstanceUsageShown[] | Rejection {
  const found = findCandidates(world, caller, only);
  if ("rejected" in found) return found;
  const onNode = found.filter(({ row }) => only.node === undefined || row.node === only.node);
  const own = onNode.filter(({ row }) => row.ended === null && sees(caller, row.tenant));
  if (own.length > instancesMax)
    return reject("invalid", `these are more than ${instancesMax} instances`, "name a workload, or a node with --node");
  return own.map((each) => {
    const shown = showInstance(world, each);
    const { cpuMillis, memoryBytes, diskBytes } = each.row.reservation;
    return {
      name: shown.name,
      ...(shown.fullName !== undefined && { fullName: shown.fullName }),
      placement: each.id,
      workload: shown.workload,
      node: shown.node,
      state: shown.state,
      restarts: shown.restarts,
      reserved: { cpuMillis, memoryBytes, diskBytes },
      usage: null,
    };
  });
}

function findCandidates(...[world, caller, only]: Parameters<typeof instancesToMeasure>): readonly Placement[] | Rejection {
  if (only.workload !== undefined) {
    const direct = listVisibleWorkloads(world, caller, [only.workload], []);
    const visible =
      direct.length > 0
        ? direct
        : listVisibleWorkloads(
            world,
            caller,
            servicesOfApplication(world, caller, only.workload),
            world.by(workloads, "application", only.workload),
          );
    return visible.length === 0 ? noWorkload(only.workload) : visible.flatMap((id) => world.by(placements, "workload", id));
  }
  const tenant = tenantOf(caller);
  if (tenant !== undefined) return world.by(placements, "tenant", tenant);
  return only.node === undefined
    ? liveStates.flatMap((each) => world.by(placements, "state", each))
    : world.by(placements, "node", only.node);
}

/** The workloads of these names, the releases of such services, and `jobs`. */
function listVisibleWorkloads(
  world: World,
  caller: Pick<Identity, "name">,
  names: readonly string[],
  jobs: readonly Workload[],
): readonly string[] {
  const releases = names.flatMap((each) => world.by(workloads, "service", each));
  const ids = new Set([...names, ...[...releases, ...jobs].map(({ id }) => id)]);
  return [...ids].filter((id) => visibleWorkload(world, caller, id) !== undefined);
}
