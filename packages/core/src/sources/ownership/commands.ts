import { defineCommand } from "../../kernel/define.ts";
import { ObjectId } from "../object/object.ts";

/** The object stays as it is. Whoever may change it may do this: an owner guards against mistakes, and is no permission. */
export const RemoveOwner = defineCommand({ type: "RemoveOwner", roles: ["operator"], tenants: "own", id: ObjectId, fields: {} });
