import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import { formatIssues } from "./define.ts";
import type { DomainEvent } from "./event.ts";
import type { BackupCodec } from "./noun.ts";

/** Calls `restore` with what a backup wants of a thing, or says why that cannot be read. */
export function decoded<W>(
  schema: Schema.Codec<W, unknown>,
  wanted: unknown,
  restore: (wanted: W) => readonly DomainEvent[] | string,
): readonly DomainEvent[] | string {
  const result = Schema.decodeUnknownResult(schema, { onExcessProperty: "error" })(wanted);
  return Result.isSuccess(result)
    ? restore(result.success)
    : `this version cannot read it: ${formatIssues(result.failure.issue).join("; ")}`;
}

/** For a noun whose row is just what an operator has declared. `remove` may say why the thing stays. */
export const declaredBackup = <R>(
  folder: string,
  schema: Schema.Codec<R, unknown>,
  set: (id: string, row: R) => DomainEvent,
  remove: (id: string) => readonly DomainEvent[] | string,
): BackupCodec<R> => ({
  folder,
  v: 1,
  upcast: {},
  wanted: (row) => row,
  row: (wanted) => wanted as R,
  restore: (id, _now, wanted) => (wanted === undefined ? remove(id) : decoded(schema, wanted, (row) => [set(id, row)])),
});
