/** The routes that rename. */
import * as Schema from "effect/Schema";
import { writtenWith } from "../../kernel/route-shapes.ts";
import { route, routeGroup } from "../../kernel/route.ts";
import { RenameApplication, Renamed, renameFields, RenameService } from "./commands.ts";

const rename = {
  method: "POST",
  roles: ["operator"],
  tenants: "own",
  params: { name: Schema.String },
  payload: Schema.Struct(renameFields),
  success: writtenWith({ renamed: Renamed }),
} as const;

export const renameRoutes = routeGroup("renames", "Other names for applications, services and jobs. Their ids stay.", {
  application: route({
    ...rename,
    path: "/v1/applications/{name}/rename",
    summary: "Give an application another name",
    command: (_world, { params, payload }) => RenameApplication.unparsed(params.name, payload),
  }),
  service: route({
    ...rename,
    path: "/v1/app-services/{name}/rename",
    summary: "Give a service or a job another name within its application",
    command: (_world, { params, payload }) => RenameService.unparsed(params.name, payload),
  }),
});
