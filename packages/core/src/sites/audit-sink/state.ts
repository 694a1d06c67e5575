import { isSameJson } from "../../kernel/canonical-json.ts";
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { SinkEvent, SinkSpec } from "./events.ts";

export interface SinkRow {
  readonly spec: SinkSpec;
  /** Index of the entry that gave it this target. */
  readonly revision: number;
  readonly createdAt: number;
  readonly cursor: number;
  readonly behindSince: number | null;
  readonly fault: string | null;
  /** The entries that it last missed for good. */
  readonly gap: { readonly from: number; readonly to: number; readonly at: number } | null;
}

export const auditSinks: Table<SinkRow> = { name: "audit-sink" };

export const isLagging = ({ behindSince, spec }: SinkRow, now: number): boolean =>
  behindSince !== null && now - behindSince >= spec.maxLagMs;

/** Why a risky operation must wait, or null. It has the form of a kind's `blocker`. */
export function auditGate(world: World, now: number): { readonly why: string; readonly command: string } | null {
  const [name] = [...world.all(auditSinks)].flatMap(({ id, row }) => (row.spec.gate && isLagging(row, now) ? id : [])).toSorted();
  return name === undefined ? null : { why: `the audit sink ${name} lags`, command: "aether cluster audit sink list" };
}

/** When `auditGate` closes, unless the sinks catch up. */
export const auditGateTimes = (world: World): readonly number[] =>
  [...world.all(auditSinks)].flatMap(({ row }) =>
    row.spec.gate && row.behindSince !== null ? row.behindSince + row.spec.maxLagMs : [],
  );

export function evolveSink(row: SinkRow | undefined, event: SinkEvent, { index, at }: EventContext): SinkRow | undefined {
  if (event.type === "AuditSinkSet") {
    const { spec } = event;
    if (row !== undefined && isSameJson(row.spec.target, spec.target)) return { ...row, spec };
    // A target is behind until it has taken something. A new one does not restart the count, or it would open the gate.
    return {
      createdAt: at,
      cursor: 0,
      gap: null,
      ...row,
      spec,
      revision: index,
      behindSince: row?.behindSince ?? at,
      fault: null,
    };
  }
  if (row === undefined) throw new Error(`${event.type} of audit sink ${event.id}, which does not exist`);
  switch (event.type) {
    case "AuditSinkReported":
      return { ...row, cursor: event.cursor, behindSince: event.behindSince, fault: event.fault };
    case "AuditSinkSkipped": {
      const from = row.gap?.to === event.from - 1 ? row.gap.from : event.from;
      return { ...row, cursor: event.to, gap: { from, to: event.to, at } };
    }
    case "AuditSinkRemoved":
      return undefined;
    default:
      throw foreignEvent(auditSinks.name, event);
  }
}
