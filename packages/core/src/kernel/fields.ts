/** Schemas of the fields that commands and events share, each with the words that its error message uses. */
import * as Schema from "effect/Schema";
import {
  address,
  clusterId,
  clusterName,
  nodeName,
  qualifiedPersonName,
  providers,
  settingKey,
  sizeMax,
  type Grammar,
} from "./grammar.ts";
import { jsonFault } from "./json.ts";
import { publicField } from "./private-fields.ts";

/** A checked Schema takes about a kilobyte, and hundreds of fields have the same few limits. So equal fields are one Schema. */
function shared<Limits extends readonly (number | string | RegExp)[], S>(
  build: (...limits: Limits) => S,
): (...limits: Limits) => S {
  const built = new Map<string, S>();
  return (...limits) => {
    const key = limits.join(" ");
    const schema = built.get(key) ?? build(...limits);
    built.set(key, schema);
    return schema;
  };
}

/** `expected` completes "expected …". */
export const matching = shared((pattern: RegExp, expected: string) =>
  Schema.String.check(Schema.isPattern(pattern, { expected })),
);
const word = (g: Grammar) => matching(g.pattern, g.expected);

const hasEntriesMax = shared((max: number) => Schema.isMaxLength(max, { expected: `at most ${max} entries` }));

export const listOf = <S extends Schema.Top>(item: S, max: number) => Schema.Array(item).check(hasEntriesMax(max));

const buildWholeNumber = (minimum: number, maximum: number) => {
  const expected = `a whole number from ${minimum} to ${maximum}`;
  return Schema.Number.annotate({ expected }).check(
    Schema.isInt({ expected }),
    Schema.isBetween({ minimum, maximum }, { expected }),
  );
};

/** A whole number of this range, both ends included. */
export const between = shared(buildWholeNumber);

export const ClusterName = word(clusterName);
export const NodeName = word(nodeName);
export const PersonName = word(qualifiedPersonName);
export const SettingKey = word(settingKey);
export const Address = word(address);
export const ClusterId = word(clusterId);
export const ProviderName = Schema.Literals(providers).annotate({ expected: `one of ${providers.join(", ")}` });
export const Size = between(1, sizeMax);
/** A Raft member number: minted once, never given again. */
export const MemberId = between(1, Number.MAX_SAFE_INTEGER);
/** Any whole number from 0 on: a log index, but also a count. */
export const Index = between(0, Number.MAX_SAFE_INTEGER);

const buildText = (charsMax: number) => {
  const expected = `text of at most ${charsMax} characters`;
  return Schema.String.annotate({ expected }).check(Schema.isMaxLength(charsMax, { expected }));
};

/** Text of at most `charsMax` UTF-16 units. */
export const text = shared(buildText);

const diagnosticLimits = new WeakMap<object, number>();

/**
 * Text that a program reports, such as an error message. The parser refuses more than `charsMax`, as for {@link text}, but a
 * command's constructor truncates it, so that a long message cannot keep a failure from being recorded. For required top-level fields.
 */
export function diagnostic(charsMax: number) {
  // Not the shared Schema: a field is known as a diagnostic by its identity.
  const field = buildText(charsMax);
  diagnosticLimits.set(field, charsMax);
  return field;
}

/** The value cut to the limit of a {@link diagnostic} field, never within a surrogate pair. Any other value as it is. */
export function truncated(field: object | undefined, value: unknown): unknown {
  const charsMax = field === undefined ? undefined : diagnosticLimits.get(field);
  if (charsMax === undefined || typeof value !== "string" || value.length <= charsMax) return value;
  return value.slice(0, charsMax).replace(/[\uD800-\uDBFF]$/, "");
}

/** Lower-case hex of `min` to `max` digits. */
export const hex = (min: number, max: number) =>
  word({ pattern: new RegExp(`^[0-9a-f]{${min},${max}}$`), expected: `${min === max ? min : `${min} to ${max}`} hex digits` });

export const jsonBytesMax = 64 * 1024;

/** Any JSON value of at most so many bytes and levels. Not undefined, NaN, dates, byte arrays or cycles. */
export const jsonSchema = (bytesMax: number, depthMax: number) =>
  Schema.Unknown.check(
    Schema.makeFilter((value: unknown) => {
      const fault = jsonFault(value, bytesMax, depthMax);
      return fault === null ? undefined : `Expected ${fault}`;
    }),
  );

/** Any JSON value of at most {@link jsonBytesMax} bytes and 64 levels. Viewers read it. */
export const Json = publicField(jsonSchema(jsonBytesMax, 64));

export const Version = between(0, Number.MAX_SAFE_INTEGER);

/** Unix milliseconds, up to the end of the year 9999. `aether events` shows a required top-level field of this Schema as a date. */
export const Timestamp = buildWholeNumber(0, 253_402_300_799_000);
