import * as Schema from "effect/Schema";
import { Stamp } from "../../cluster/agent/events.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Index, listOf } from "../../kernel/fields.ts";
import { NewSecret } from "../../workloads/secret/commands.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { changedSecretsMax, PasswordFault } from "./events.ts";

/** The first of `secrets` is the database's own. The others hold its password for clients, and the member that has sealed them has found them. */
export const ChangePassword = defineCommand({
  type: "ChangePassword",
  roles: ["operator"],
  tenants: "own",
  id: Name,
  fields: { secrets: listOf(NewSecret, changedSecretsMax) },
});
/** `index` is that of the order which it answers. */
export const ReportPasswordChange = defineCommand({
  type: "ReportPasswordChange",
  roles: ["agent"],
  id: Name,
  fields: { stamp: Stamp, state: Schema.Struct({ index: Index, fault: PasswordFault }) },
});
export const ReviewPasswordChange = defineCommand({ type: "ReviewPasswordChange", roles: ["member"], id: Name, fields: {} });
