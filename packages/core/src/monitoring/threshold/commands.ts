import { defineCommand } from "../../kernel/define.ts";
import { Key, Scope, Share } from "./events.ts";

export const SetThreshold = defineCommand({
  type: "SetThreshold",
  roles: ["operator"],
  id: Scope,
  fields: { key: Key, value: Share },
});
export const UnsetThreshold = defineCommand({ type: "UnsetThreshold", roles: ["operator"], id: Scope, fields: { key: Key } });
