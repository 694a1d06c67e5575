import * as Schema from "effect/Schema";
import { defineEvent } from "../../kernel/define.ts";
import { matching } from "../../kernel/fields.ts";
import { thresholds } from "../../cluster/setting/thresholds.ts";
import { scopePattern } from "./scope.ts";

export const Scope = matching(scopePattern, "node:NAME, label:KEY=VALUE, class:NAME or pool:NAME");

const keys = thresholds.map(({ key }) => key);
export const Key = Schema.Literals(keys).annotate({ expected: `one of ${keys.join(", ")}` });
export const Share = Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1 }, { expected: "a share from 0 to 1" }));
export type Shares = Readonly<Record<string, number | undefined>>;
export const Shares: Schema.Codec<Shares, unknown> = Schema.Struct(
  Object.fromEntries(keys.map((key) => [key, Schema.optionalKey(Share)])),
);

/** Replaces all thresholds of the scope. If none is left, the row is removed. */
export const ThresholdsSet = defineEvent({ type: "ThresholdsSet", fields: { shares: Shares } });
