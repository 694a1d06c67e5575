/** The routes of volumes. Their operation ids were released in the group `workloads`. */
import * as Schema from "effect/Schema";
import { consistency, Count, listQuery, named, nextPage, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import * as commands from "./commands.ts";
import { volumes } from "./state.ts";
import { VolumeShown } from "./shapes.ts";
import { showVolume } from "./show.ts";
import { noVolume } from "../../workloads/tenant/tenant-visibility.ts";
import { RemoveVolumeCopy, ResyncVolumeCopy } from "../drbd/commands.ts";

const write = { method: "POST", roles: ["operator"], success: Written } as const;

export const volumeRoutes = routeGroup("workloads", "What runs on the nodes.", {
  volumes: route({
    method: "GET",
    path: "/v1/volumes",
    roles: readers,
    tenants: "own",
    summary: "The volumes",
    query: listQuery,
    success: named("Volumes", Schema.Struct({ index: Count, volumes: Schema.Array(VolumeShown), ...nextPage })),
    list: {
      name: "volumes",
      tables: [volumes],
      show: (rows, id, { caller, now }, world): VolumeShown | undefined => {
        const volume = rows.get(volumes, id);
        return volume !== undefined && sees(caller, volume.row.tenant) ? showVolume(world, volume, now) : undefined;
      },
    },
  }),
  volume: route({
    method: "GET",
    path: "/v1/volumes/{id}",
    roles: readers,
    tenants: "own",
    summary: "One volume",
    params: { id: Schema.String },
    query: consistency,
    success: VolumeShown,
    read: (world, { params: { id }, caller, now }) => {
      const volume = world.get(volumes, id);
      return volume !== undefined && sees(caller, volume.row.tenant) ? showVolume(world, volume, now) : noVolume(id);
    },
  }),
  createVolume: route({
    ...write,
    method: "PUT",
    path: "/v1/volumes/{id}",
    tenants: "own",
    summary: "Make a standalone volume",
    description:
      "It changes nothing if the volume exists as asked. With `node`, the volume shows that node once its room is reserved. " +
      "With `from`, it can be attached once `standalone.origin.state` is `copied`.",
    params: { id: Schema.String },
    payload: Schema.Struct(commands.createFields),
    command: (_world, request) => commands.CreateVolume.unparsed(request.params.id, request.payload),
  }),
  growVolume: route({
    ...write,
    path: "/v1/volumes/{id}/grow",
    tenants: "own",
    summary: "Make a standalone volume larger",
    description:
      "It can be repeated. The volume has the new `sizeBytes` once its node has the room, and its guest once the attachment is `attached` again.",
    params: { id: Schema.String },
    payload: Schema.Struct(commands.growFields),
    command: (_world, request) => commands.GrowVolume.unparsed(request.params.id, request.payload),
  }),
  attachVolume: route({
    ...write,
    path: "/v1/volumes/{id}/attach",
    tenants: "own",
    summary: "Attach a standalone volume to a virtual machine",
    description: "It can be repeated. The guest has the disk when the volume's `standalone.attachment.state` is `attached`.",
    params: { id: Schema.String },
    payload: Schema.Struct(commands.attachFields),
    command: (_world, request) => commands.AttachVolume.unparsed(request.params.id, request.payload),
  }),
  detachVolume: route({
    ...write,
    path: "/v1/volumes/{id}/detach",
    tenants: "own",
    summary: "Detach a standalone volume",
    description: "It can be repeated. The disk is closed when the volume's `standalone.attachment` is null.",
    params: { id: Schema.String },
    payload: Schema.Struct(commands.detachFields),
    command: (_world, request) => commands.DetachVolume.unparsed(request.params.id, request.payload),
  }),
  promoteVolume: route({
    ...write,
    path: "/v1/volumes/{id}/promote",
    tenants: "own",
    summary: "Make a volume's replica its primary",
    description: "Refused unless the primary is fenced, and at most `maxLossMs` of writes are lost.",
    params: { id: Schema.String },
    payload: Schema.Struct({ maxLossMs: Count }),
    command: (_world, request) => commands.PromoteVolume.unparsed(request.params.id, request.payload),
  }),
  chooseVolumeNode: route({
    ...write,
    path: "/v1/volumes/{id}/choose",
    summary: "Say which node has a volume's data, where a recovery or a split brain has left two",
    params: { id: Schema.String },
    payload: Schema.Struct({ node: Schema.String }),
    command: (_world, request) => commands.ChooseVolumeNode.unparsed(request.params.id, request.payload),
  }),
  resyncVolumeCopy: route({
    ...write,
    path: "/v1/volumes/{id}/copies/{node}/resync",
    summary: "Discard a synchronous copy that has diverged or is behind, and fill it again from the primary",
    params: { id: Schema.String, node: Schema.String },
    command: (_world, { params: { id, node } }) => ResyncVolumeCopy.unparsed(id, { node }),
  }),
  removeVolumeCopy: route({
    ...write,
    method: "DELETE",
    path: "/v1/volumes/{id}/copies/{node}",
    summary: "Delete a synchronous copy; that of a silent node is only given up",
    params: { id: Schema.String, node: Schema.String },
    command: (_world, { params: { id, node } }) => RemoveVolumeCopy.unparsed(id, { node }),
  }),
  deleteVolume: route({
    ...write,
    method: "DELETE",
    path: "/v1/volumes/{id}",
    tenants: "own",
    summary: "Delete a volume and its data",
    params: { id: Schema.String },
    command: (_world, request) => commands.DeleteVolume.unparsed(request.params.id, {}),
  }),
});
