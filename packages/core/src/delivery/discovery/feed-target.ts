/** Where a feed copies the endpoints to. */
import * as Schema from "effect/Schema";
import { Address, listOf, matching } from "../../kernel/fields.ts";
import { Name } from "../../workloads/spec/spec.ts";
import { DomainName, secretUnder, tsigAlgorithms } from "../zones/fields.ts";

/** The tenants whose services the feed copies, besides the services without a tenant. */
const tenants = listOf(Name, 256);

export const ZoneTarget = Schema.Struct({
  type: Schema.Literal("dns"),
  server: Address,
  zone: DomainName,
  /** Takes the place of `aether` in the names. The zone, or a name in it. */
  domain: DomainName,
  keyName: DomainName,
  algorithm: Schema.Literals(tsigAlgorithms),
  secret: secretUnder("dns"),
  tenants,
});
export type ZoneTarget = typeof ZoneTarget.Type;

export const ConsulTarget = Schema.Struct({
  type: Schema.Literal("consul"),
  url: matching(/^https?:\/\/[\w.:[\]-]{1,260}$/, "http[s]://HOST[:PORT], without user or password"),
  secret: Schema.optionalKey(secretUnder("consul")),
  tenants,
});
export type ConsulTarget = typeof ConsulTarget.Type;

export const FeedTarget = Schema.Union([ZoneTarget, ConsulTarget]);
export type FeedTarget = typeof FeedTarget.Type;
