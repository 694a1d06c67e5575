import * as Schema from "effect/Schema";
import { text } from "../../kernel/fields.ts";
import { Count, listQuery, named, nextPage } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { ImageSettings } from "../spec/image-settings.ts";
import { Name } from "../spec/spec.ts";
import { sees } from "../../kernel/tenancy.ts";
import { fullNameOf } from "../names/names.ts";
import { workloads } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";

const ImageInUse = Schema.Struct({
  workload: Schema.String,
  /** Of the service or job, or else the workload's name. */
  fullName: Schema.String,
  tenant: Schema.NullOr(Schema.String),
  /** "host/repository@sha256:…". */
  reference: Schema.String,
  tag: Schema.NullOr(Schema.String),
});
export type ImageInUse = typeof ImageInUse.Type;

export const imageRoutes = routeGroup("images", "Container images in registries.", {
  inUse: route({
    method: "GET",
    path: "/v1/images/in-use",
    roles: readers,
    tenants: "own",
    summary: "The image of each workload that has one from a registry, with its tag",
    query: listQuery,
    success: named("ImagesInUse", Schema.Struct({ index: Count, images: Schema.Array(ImageInUse), ...nextPage })),
    list: {
      name: "images",
      tables: [workloads],
      show: (rows, id, { caller }, world): ImageInUse | undefined => {
        const row = rows.get(workloads, id)?.row;
        if (row === undefined || isRemoved(row.wanted) || !sees(caller, row.spec.tenant)) return undefined;
        const { template, service = id, tenant = null, imageTag: tag = null } = row.spec;
        if (template.image === undefined || !("reference" in template.image)) return undefined;
        return { workload: id, fullName: fullNameOf(world, service), tenant, reference: template.image.reference, tag };
      },
    },
  }),
  resolve: route({
    method: "GET",
    path: "/v1/images/digest",
    roles: readers,
    tenants: "own",
    summary: "The digest of an image's tag, which a member asks the registry for with the secret registries/HOST",
    query: { image: text(512), tenant: Schema.optionalKey(Name) },
    success: named("ResolvedImage", Schema.Struct({ reference: Schema.String })),
  }),
  settings: route({
    method: "GET",
    path: "/v1/images/settings",
    roles: readers,
    tenants: "own",
    summary: "An image's processors, ports, volumes, stop signal and check, which a member reads with the secret registries/HOST",
    query: { image: text(512), tenant: Schema.optionalKey(Name) },
    success: named("DescribedImage", Schema.Struct({ settings: ImageSettings })),
  }),
});
