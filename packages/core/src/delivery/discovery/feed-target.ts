/** Where a feed copies the endpoints to. */
import * as Schema from "effect/Schema";
import { Address, listOf, matching } from "../../kernel/fields.ts";
import { Name } from "../../workloads/spec/spec.ts";

/** Whoever sets a feed chooses where its secret is sent, so a feed may name only secrets in this folder. */
export const secretUnder = (folder: string) =>
  matching(new RegExp(String.raw`^\$\{secrets:${folder}/[^\s{}]{1,250}\}$`), `a reference such as \${secrets:${folder}/NAME}`);

/** 120 characters leave room for the longest name of an instance. */
export const DomainName = matching(
  /^(?=.{1,120}$)[a-z0-9_-]{1,63}(?:\.[a-z0-9_-]{1,63})*$/,
  "a domain name of at most 120 characters, such as example.org",
);

export const tsigAlgorithms = ["hmac-sha256", "hmac-sha384", "hmac-sha512"] as const;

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
