/** The id is an application's name. Neither a tenant's people nor a member may issue these, so no git source can. */
import { defineCommand } from "../../kernel/define.ts";
import { Name } from "../spec/spec.ts";
import { HostGrant } from "./events.ts";

export const GrantHostAccess = defineCommand({
  type: "GrantHostAccess",
  roles: ["operator"],
  id: Name,
  fields: HostGrant.fields,
});
export const RevokeHostAccess = defineCommand({
  type: "RevokeHostAccess",
  roles: ["operator"],
  id: Name,
  fields: HostGrant.fields,
});
