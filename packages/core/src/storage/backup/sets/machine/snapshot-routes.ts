import * as Schema from "effect/Schema";
import { isSameJson } from "../../../../kernel/canonical-json.ts";
import { consistency, Count, named, writtenWith } from "../../../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../../../kernel/route.ts";
import type { World } from "../../../../kernel/world.ts";
import { noWorkload, visibleWorkload } from "../../../../workloads/tenant/tenant-visibility.ts";
import type { Template } from "../../../../workloads/spec/spec.ts";
import { explainUnusable, templateOfSnapshot } from "./disks.ts";
import { VmCapture } from "../../../job/shapes.ts";
import { parentOf } from "../../../job/state.ts";
import { keysNotCloned } from "./clone-spec.ts";
import { cloneFields, CloneVm, RemoveVmSnapshot, revertFields, RevertVm, TakeVmSnapshot } from "./commands.ts";
import { snapshotNameOf, vmSnapshots, type VmSnapshot } from "../../../vm-snapshot/state.ts";

const Text = Schema.String;
const Texts = Schema.Array(Schema.String);

export const VmSnapshotShown = named(
  "VmSnapshot",
  Schema.Struct({
    instance: Text,
    name: Text,
    at: Count,
    ...VmCapture.fields,
    disks: Texts,
    /** The fields of the workload's template that a revert changes. */
    changes: Texts,
    /** The keys of the file that a clone does not get. */
    notCloned: Texts,
    /** Why it can only be removed. */
    unusable: Schema.NullOr(Text),
    /** `aether workload clone` copies the newest such snapshot by default. */
    isTemplate: Schema.optionalKey(Schema.Literal(true)),
  }),
);
export type VmSnapshotShown = typeof VmSnapshotShown.Type;

const write = {
  roles: ["operator"],
  tenants: "own",
  description: "`id` is WORKLOAD.SLOT.NAME. `answer.job` is the job on the machine's volumes that does the work.",
  params: { id: Text },
  success: writtenWith({ job: Text }),
} as const;

export const vmSnapshotRoutes = routeGroup("vmSnapshots", "Snapshots of whole virtual machines, reverts and clones.", {
  list: route({
    method: "GET",
    path: "/v1/workloads/{name}/snapshots",
    roles: readers,
    tenants: "own",
    summary: "The snapshots of a workload's machines, the oldest first",
    params: { name: Text },
    query: consistency,
    success: named("VmSnapshots", Schema.Struct({ snapshots: Schema.Array(VmSnapshotShown) })),
    read(world, { params: { name }, caller }) {
      const template = visibleWorkload(world, caller, name)?.row.spec.template;
      if (template === undefined) return noWorkload(name);
      const all = world.by(vmSnapshots, "workload", name).toSorted((a, b) => a.row.takenAt - b.row.takenAt);
      return { snapshots: all.map((snapshot) => showSnapshot(world, snapshot, template)) };
    },
  }),
  take: route({
    ...write,
    method: "PUT",
    path: "/v1/vm-snapshots/{id}",
    summary: "Take a snapshot of a machine",
    command: (_world, { params }) => TakeVmSnapshot.unparsed(params.id, {}),
  }),
  takeTemplate: route({
    ...write,
    method: "PUT",
    path: "/v1/vm-templates/{id}",
    summary: "Take a snapshot of a machine as a template, whose clones are made without a copy",
    command: (_world, { params }) => TakeVmSnapshot.unparsed(params.id, { isTemplate: true }),
  }),
  remove: route({
    ...write,
    method: "DELETE",
    path: "/v1/vm-snapshots/{id}",
    summary: "Remove a machine's snapshot",
    success: writtenWith({ job: Schema.NullOr(Text) }),
    command: (_world, { params }) => RemoveVmSnapshot.unparsed(params.id, {}),
  }),
  revert: route({
    ...write,
    method: "POST",
    path: "/v1/vm-snapshots/{id}/revert",
    summary: "Put a machine's disks and definition back to a snapshot",
    payload: Schema.Struct(revertFields),
    command: (_world, { params, payload }) => RevertVm.unparsed(params.id, payload),
  }),
  clone: route({
    ...write,
    method: "POST",
    path: "/v1/vm-snapshots/{id}/clone",
    summary: "Make a new workload from a machine's snapshot",
    payload: Schema.Struct(cloneFields),
    command: (_world, { params, payload }) => CloneVm.unparsed(params.id, payload),
  }),
});

export function showSnapshot(world: World, snapshot: VmSnapshot, present: Template): VmSnapshotShown {
  const { id, row } = snapshot;
  const template = templateOfSnapshot(world, snapshot);
  const fields = Object.keys({ ...present, ...template }) as (keyof Template)[];
  return {
    instance: parentOf(id),
    name: snapshotNameOf(id),
    at: row.takenAt,
    ...row.capture,
    disks: row.disks,
    changes: fields.filter((field) => !isSameJson(present[field], template[field])).toSorted(),
    notCloned: keysNotCloned(template),
    unusable: explainUnusable(world, snapshot),
    ...(row.isTemplate && { isTemplate: true }),
  };
}
