/** An entry of the log as lines of JSON. The format is public: docs/guides/sites/audit-sinks.md. */
import { AccessRefused, parseRefused } from "@aether/core/internal/cluster/cluster/events";
import type { EntryPayload } from "@aether/core/internal/kernel/event";
import { payloadOf, type RawEntry } from "../../cluster/audit/raw-entry.ts";

/** Each line begins so, which finds it behind whatever a syslog server has put in front. */
export const recordStart = '{"aetherAudit":1,';
/** A refusal has a line of its own. A verifier skips a line that it does not know, and would take a new field in a record for a forgery. */
export const refusalStart = '{"aetherRefusal":1,';

export interface RefusalLine {
  readonly text: string;
  /** False for an event without a gate, which a sink may have got without this line. */
  readonly isRequired: boolean;
}

/** Syslog servers should take messages of 8,192 bytes (RFC 5425, 4.3.1). With these limits a line and its header stay below that. */
const partBytes = 3_000;
const eventsMax = 8;
const textCharsMax = 160;

const plain = (text: string): string => text.slice(0, textCharsMax).replaceAll(/[^ -~]/g, "?");

/** What all parts of an entry repeat. The fields after `before` are for people and searches; a verifier derives them again. */
export function headOf(cluster: string, before: string, entry: RawEntry, payload: EntryPayload | null): object {
  const { index, term, kind, data } = entry;
  const summary = payload && {
    at: new Date(payload.at).toISOString(),
    actor: plain(`${payload.actor.role}:${payload.actor.name}`),
    cause: plain(payload.cause),
    events: payload.events.slice(0, eventsMax).map(({ type, id }) => plain(`${type} ${id}`)),
    eventCount: payload.events.length,
  };
  return {
    aetherAudit: 1,
    cluster,
    index,
    term,
    kind,
    before,
    ...(entry.withheld && { after: entry.withheld.after }),
    ...summary,
    parts: Math.max(1, Math.ceil(data.length / partBytes)),
  };
}

/** `before`: the chain's digest before the entry, in hex. The lines are ASCII. */
export function formatRecords(cluster: string, before: string, entry: RawEntry, payload = payloadOf(entry)): readonly string[] {
  const head = headOf(cluster, before, entry, payload);
  const data = Buffer.from(entry.data);
  const signed = entry.withheld && { certificate: entry.withheld.certificate, signature: entry.withheld.signature };
  const records = Array.from({ length: Math.max(1, Math.ceil(data.length / partBytes)) }, (_, at) =>
    JSON.stringify({ ...head, part: at + 1, data: data.toString("base64", at * partBytes, (at + 1) * partBytes), ...signed }),
  );
  return [...records, ...formatRefusals(cluster, entry.index, payload).map(({ text }) => text)];
}

/** Who was refused what, for a log server's searches and alerts. A verifier derives the lines again. */
export function formatRefusals(cluster: string, index: number, payload: EntryPayload | null): readonly RefusalLine[] {
  if (payload === null) return [];
  return payload.events.flatMap((event, position) => {
    if (event.type !== AccessRefused.type) return [];
    const { what, identity, address, count, gate } = event as typeof AccessRefused.Type;
    const [role = "", ...nameParts] = identity.split(":");
    const place = { aetherRefusal: 1, cluster, index, event: position + 1, at: new Date(payload.at).toISOString() };
    const fields = { ...place, person: nameParts.join(":"), role, ...parseRefused(what), address, count };
    return [{ text: escapeToAscii(JSON.stringify(fields)), isRequired: gate !== undefined }];
  });
}

const escapeToAscii = (json: string): string =>
  json.replaceAll(/[^ -~]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
