import { defineCommand } from "../../kernel/define.ts";
import { Name } from "../spec/spec.ts";
import { Tenant } from "./events.ts";

export const SetTenant = defineCommand({ type: "SetTenant", roles: ["operator"], id: Name, fields: { tenant: Tenant } });
export const RemoveTenant = defineCommand({ type: "RemoveTenant", roles: ["operator"], id: Name, fields: {} });
