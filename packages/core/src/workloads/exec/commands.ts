import { defineCommand } from "../../kernel/define.ts";
import { Name } from "../spec/spec.ts";
import { closing, opening } from "./events.ts";

export const OpenAccess = defineCommand({ type: "OpenAccess", roles: ["member"], id: Name, fields: opening });
export const CloseAccess = defineCommand({ type: "CloseAccess", roles: ["member"], id: Name, fields: closing });
