import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { Name } from "../spec/spec.ts";
import { SecretStore } from "./events.ts";

export const SetSecretStore = defineCommand({
  type: "SetSecretStore",
  roles: ["operator"],
  id: Name,
  fields: { store: SecretStore },
});
export const RemoveSecretStore = defineCommand({
  type: "RemoveSecretStore",
  roles: ["operator"],
  id: Name,
  fields: { force: Schema.Boolean },
});
