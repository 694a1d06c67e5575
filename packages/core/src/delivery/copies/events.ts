/** What a service's row says about its application as a copy of a blueprint (docs/internals/delivery.md). */
import * as Schema from "effect/Schema";
import { defineEvent } from "../../kernel/define.ts";
import { between, listOf, Timestamp } from "../../kernel/fields.ts";
import { SecretPath } from "../../workloads/secret/events.ts";
import { Name } from "../../workloads/spec/spec.ts";

const optional = Schema.optionalKey;

export const generatedSecretsMax = 32;
export const LifetimeMs = between(1_000, 365 * 86_400_000);

export const Origin = Schema.Struct({
  /** The name at the top of its blueprint, where the application has another. */
  copyOf: optional(Name),
  /** The leader fills those that are missing. The paths are as the blueprint has them, without the tenant's folder. */
  generatedSecrets: optional(listOf(SecretPath, generatedSecretsMax)),
});
export type Origin = typeof Origin.Type;

export const Lifetime = Schema.Struct({
  /** The name under which it was given. It is void under any other, so that a renamed preview is never deleted. */
  application: Name,
  spanMs: LifetimeMs,
  until: Timestamp,
  /** The leader's next check. */
  dueAt: Timestamp,
  /** It has ended, and the application's volumes go with its last service. */
  isOver: optional(Schema.Literal(true)),
});
export type Lifetime = typeof Lifetime.Type;

export const ServiceOriginSet = defineEvent({ type: "ServiceOriginSet", fields: Origin.fields });
export const ServiceLifetimeSet = defineEvent({
  type: "ServiceLifetimeSet",
  fields: { lifetime: Schema.NullOr(Lifetime) },
});
