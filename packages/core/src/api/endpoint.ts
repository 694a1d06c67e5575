/** Turns a route into an endpoint of `effect/http-api`. */
import * as Schema from "effect/Schema";
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint";
import * as HttpApiSchema from "effect/http-api/HttpApiSchema";
import * as OpenApi from "effect/http-api/OpenApi";
import { wholeNumber, writeHeaders } from "../kernel/route-shapes.ts";
import { fillPath, type Route } from "../kernel/route.ts";
import { Problems } from "./problem.ts";

type Untyped = Schema.Codec<unknown, never>;

/** The index of an entry: the answer is of the world as it was then. */
const pastQuery = { at: Schema.optionalKey(wholeNumber(0, Number.MAX_SAFE_INTEGER)) };

export function buildEndpoint(key: string, route: Route) {
  const { params, query, payload, raw } = route;
  const path = fillPath(route.path, (name) => `:${name}`) as Route["path"];
  const schemas = {
    params,
    query: route.read === undefined && route.list === undefined ? query : { ...query, ...pastQuery },
    headers: route.headers ?? (route.command === undefined ? undefined : writeHeaders),
    payload: raw === undefined || payload === undefined ? payload : encodedAs("application/octet-stream", payload),
    success: successSchema(route),
  };
  // The route's own type has checked its schemas against its functions.
  const options = { ...(schemas as unknown as Record<keyof typeof schemas, Untyped>), error: Problems };
  return HttpApiEndpoint.make(route.method as "POST")(key, path, options)
    .annotateMerge(documentation(route.summary, route.description))
    .annotate(OpenApi.Override, { "x-roles": route.roles, ...(route.tenants && { "x-tenants": route.tenants }) });
}

export const documentation = (summary: string, description = "") =>
  OpenApi.annotations(description === "" ? { summary } : { summary, description });

function successSchema({ success = Schema.Unknown, etag, raw }: Route): Schema.Top {
  if (raw !== undefined) return encodedAs(raw, success);
  return etag === true ? HttpApiSchema.WithHeaders(success, { etag: Schema.String }) : success;
}

function encodedAs(contentType: string, schema: Schema.Top): Schema.Top {
  if (contentType.endsWith("json")) return schema.pipe(HttpApiSchema.asJson({ contentType }));
  if (contentType.startsWith("text/")) return Schema.String.pipe(HttpApiSchema.asText({ contentType }));
  return Schema.Uint8Array.pipe(HttpApiSchema.asUint8Array({ contentType }));
}
