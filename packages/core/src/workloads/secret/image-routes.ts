import * as Schema from "effect/Schema";
import { text } from "../../kernel/fields.ts";
import { named } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { ImageSettings } from "../spec/image-settings.ts";
import { Name } from "../spec/spec.ts";

export const imageRoutes = routeGroup("images", "Container images in registries whose login is a secret of the cluster.", {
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
