import * as Schema from "effect/Schema";
import { defineEvent } from "../../kernel/define.ts";
import { Address, Index, listOf, matching, MemberId, NodeName } from "../../kernel/fields.ts";

const entriesMax = 1_024;
const labelsMax = 32;

/** Other people's commands print these words, and put them into scripts. */
const Word = matching(/^[\w.:/[\]-]{0,300}$/, "at most 300 letters, digits and _ . : / [ ] -");

/** A cluster file may change either of the two, and the other one then still finds the entry in `[[hosts]]`. */
const hostReference = { host: Word, peerAddress: Address };

export const hostRecordFields = {
  /** The members. `replaces` is the old member number while a replacement is under way. */
  nodes: listOf(
    Schema.Struct({ ...hostReference, name: NodeName, member: MemberId, attempt: Index, replaces: Schema.optionalKey(Index) }),
    entriesMax,
  ),
  /** Those of members and agents, and the abandoned ones of former nodes. */
  installations: listOf(
    Schema.Struct({
      ...hostReference,
      id: Word,
      labels: Schema.Record(Schema.String, Word).check(Schema.isMaxProperties(labelsMax)),
      createdAt: Index,
      abandoned: Schema.optionalKey(Schema.Boolean),
    }),
    entriesMax,
  ),
} as const;

/** This is what is installed on the cluster's own hosts, or is about to be. */
export const HostsRecorded = defineEvent({ type: "HostsRecorded", fields: hostRecordFields });
