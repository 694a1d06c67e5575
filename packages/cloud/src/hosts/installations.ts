/** This computer's record of what it has installed where. It also knows hosts that are off, dead, or without a login. */
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { isSome } from "effect/Option";
import * as Schema from "effect/Schema";
import { agentRole, carries, labelKeys } from "../contract/labels.ts";
import { fault } from "./failure.ts";

const Installation = Schema.Struct({
  id: Schema.String,
  /** Its name in the inventory. */
  host: Schema.String,
  /** The labels that the caller gave, and the provider's bookkeeping labels. */
  labels: Schema.Record(Schema.String, Schema.String),
  /** Unix milliseconds. */
  createdAt: Schema.Number,
  /** Its node has gone elsewhere, and its files are still on the host. */
  abandoned: Schema.optionalKey(Schema.Boolean),
});
export type Installation = typeof Installation.Type;

export const nodeOf = ({ labels }: Installation): string => labels[labelKeys.node] ?? "";
export const isAgentInstallation = ({ labels }: Pick<Installation, "labels">): boolean => carries(labels, agentRole);

const decodeOne = Schema.decodeUnknownOption(Schema.fromJsonString(Installation));
const decodeAll = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Array(Installation)));

/** Parses a host's claim: its own copy of the installation record, which marks it as taken. Null when the text is no such record. */
export function parseClaim(text: string): Installation | null {
  const found = decodeOne(text);
  return isSome(found) ? found.value : null;
}

export async function readInstallations(path: string): Promise<readonly Installation[]> {
  const found = decodeAll((await readIfThere(path)) ?? "[]");
  if (isSome(found)) return found.value;
  throw fault({ _tag: "Protocol", op: `read ${path}`, message: "it is damaged; restore it from a copy" });
}

/** The queue of this process's writes. The cluster's lock keeps other processes out. */
let writing: Promise<unknown> = Promise.resolve();

/** Replaces the records durably, one change at a time, and resolves with them. */
export function changeInstallations(
  path: string,
  change: (records: readonly Installation[]) => readonly Installation[],
): Promise<readonly Installation[]> {
  const written = writing.then(async () => {
    const before = await readInstallations(path);
    const after = change(before);
    if (after !== before) await writeDurably(path, `${JSON.stringify(after, null, 2)}\n`, 0o600);
    return after;
  });
  writing = written.catch(() => undefined);
  return written;
}
