/** The routes of volumes. Their operation ids were released in the group `workloads`. */
import * as Schema from "effect/Schema";
import { Count, listQuery, named, nextPage, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { sees } from "../../kernel/tenancy.ts";
import { ChooseVolumeNode, DeleteVolume, PromoteVolume } from "./commands.ts";
import { volumes } from "./state.ts";
import { VolumeShown } from "./shapes.ts";
import { showVolume } from "./show.ts";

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
  promoteVolume: route({
    ...write,
    path: "/v1/volumes/{id}/promote",
    tenants: "own",
    summary: "Make a volume's replica its primary",
    description: "Refused unless the primary is fenced, and at most `maxLossMs` of writes are lost.",
    params: { id: Schema.String },
    payload: Schema.Struct({ maxLossMs: Count }),
    command: (_world, request) => PromoteVolume.unparsed(request.params.id, request.payload),
  }),
  chooseVolumeNode: route({
    ...write,
    path: "/v1/volumes/{id}/choose",
    summary: "Say which node has a volume's data, where a recovery has left two",
    params: { id: Schema.String },
    payload: Schema.Struct({ node: Schema.String }),
    command: (_world, request) => ChooseVolumeNode.unparsed(request.params.id, request.payload),
  }),
  deleteVolume: route({
    ...write,
    method: "DELETE",
    path: "/v1/volumes/{id}",
    tenants: "own",
    summary: "Delete a volume and its data",
    params: { id: Schema.String },
    command: (_world, request) => DeleteVolume.unparsed(request.params.id, {}),
  }),
});
