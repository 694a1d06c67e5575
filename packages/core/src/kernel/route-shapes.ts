/** Schemas that the routes of several nouns share. Times are Unix milliseconds; `index` is where an answer was read or committed. */
import * as Schema from "effect/Schema";
import { between } from "./fields.ts";
import { PublicJson } from "./private-fields.ts";

export const Count = Schema.Number;

/** Names a schema in the OpenAPI document. */
export const named = <S extends Schema.Top>(identifier: string, schema: S): S["Rebuild"] => schema.annotate({ identifier });

/** A whole number in a query. */
export const wholeNumber = (low: number, high: number) => Schema.NumberFromString.pipe(Schema.decodeTo(between(low, high)));

/** `Idempotency-Key`: the same key gets the first answer again. `If-Match`: refused as `stale` unless the thing has this version. */
export const writeHeaders = {
  "idempotency-key": Schema.optionalKey(Schema.String),
  "if-match": Schema.optionalKey(Schema.String),
};

export const TrueOrFalse = Schema.Literals(["true", "false"]);
export const consistency = { consistency: Schema.optionalKey(Schema.Literals(["linearizable", "stale"])) };

export const listQuery = {
  ...consistency,
  prefix: Schema.optionalKey(Schema.String),
  after: Schema.optionalKey(Schema.String),
  limit: Schema.optionalKey(wholeNumber(1, Number.MAX_SAFE_INTEGER)),
};
export const nextPage = { next: Schema.optionalKey(Schema.String) };
export const paging = "Sorted, and all of one index. When `limit` cuts the list short, `next` is the `after` of the next page.";

export const pageOfLog = (limitMax: number) => ({
  from: Schema.optionalKey(wholeNumber(0, Number.MAX_SAFE_INTEGER)),
  limit: Schema.optionalKey(wholeNumber(1, limitMax)),
});

export const Written = named(
  "Written",
  Schema.Struct({
    /** Where it committed; when nothing had to change, where it was decided. */
    index: Count,
    /** Of the thing that the command is about. */
    version: Count,
    changed: Schema.Boolean,
    /** The answer to an earlier request with this Idempotency-Key. */
    replayed: Schema.Boolean,
    answer: Schema.optionalKey(PublicJson),
  }),
);

/** For a command that answers with more than its index. */
export const writtenWith = <Fields extends Schema.Struct.Fields>(answer: Fields) =>
  Schema.Struct({ ...Written.fields, answer: Schema.Struct(answer) });

export const RestartAnswer = Schema.Struct({
  /** `started` of GET /v1/member until then: with another value there, it is back. */
  started: Schema.Number,
}).annotate({ identifier: "RestartAnswer" });
