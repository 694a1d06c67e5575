/** Parts of the `HttpApi` that were declared by hand up to 0.2.0. */
import * as Schema from "effect/Schema";
import { DocumentedApi } from "@aether/core/internal/api/api";
import { Problems } from "@aether/core/internal/api/problem";

function group(name: string) {
  const found = DocumentedApi.groups[name];
  if (found === undefined) throw new Error(`the API has no group ${name}`);
  return found;
}

export const backups = group("backups");
export const bundles = group("bundles");
export const instances = group("instances");
export const member = group("member");
export const operators = group("operators");
export const upgrades = group("upgrades");

const header = Schema.optionalKey(Schema.String);
export const write = { headers: { "idempotency-key": header, "if-match": header }, error: Problems } as const;
