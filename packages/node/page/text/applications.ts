/** An application is the services that name it. This sums them up, and lays out who uses whom. */
import type { Outage } from "@aether/core/internal/delivery/application/outage";
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { shownServiceState } from "@aether/core/internal/monitoring/finding/shown-state";

export type ShownState = ReturnType<typeof shownServiceState> | "in-maintenance" | "serves";

export interface Application {
  readonly name: string;
  readonly tenant: string | null;
  /** That of its worst service, unless it has one of `outages`. */
  readonly state: ShownState;
  readonly services: readonly ServiceShown[];
  readonly addresses: readonly string[];
  readonly versions: readonly string[];
  readonly ready: number;
  readonly total: number;
  /** Those that the states of its services do not tell: their instances are ready, and visitors are not served all the same. */
  readonly outages: readonly Outage[];
}

const worstStates: readonly ShownState[] = [
  "failing",
  "down",
  "unreachable",
  "unknown",
  "in-maintenance",
  "degraded",
  "empty",
  "deploying",
  "removing",
  "stopping",
  "starting",
  "running",
  "stopped",
];

export function stateOfService(service: ServiceShown): ShownState {
  const state = shownServiceState(service);
  return service.isInMaintenance && ["running", "degraded", "deploying"].includes(state) ? "in-maintenance" : state;
}

/** `outages` are those of the cluster's verdict on what serves. */
export function groupApplications(all: readonly ServiceShown[], outages: readonly Outage[] = []): readonly Application[] {
  const groups = [...Map.groupBy(all, ({ application }) => application)].toSorted(([a], [b]) => (a < b ? -1 : 1));
  const lasting = new Map(outages.filter(({ outlook }) => outlook !== "starting").map((outage) => [outage.id, outage]));
  const findHiddenOutage = (service: ServiceShown): Outage | undefined => {
    const outage = lasting.get(service.name);
    return outage?.rule === "route-failing" || shownServiceState(service) === "running" ? outage : undefined;
  };
  const stateOf = (service: ServiceShown): ShownState => (findHiddenOutage(service) ? "down" : stateOfService(service));
  return groups.map(([name, services]) => ({
    name,
    tenant: services[0]!.tenant,
    state: worstStates.find((worst) => services.some((one) => stateOf(one) === worst)) ?? services[0]!.state,
    outages: services.flatMap((one) => findHiddenOutage(one) ?? []),
    services,
    addresses: [...new Set(services.flatMap(({ addresses }) => addresses))],
    versions: [...new Set(services.flatMap(({ version }) => version || []))],
    // During a release both sides run, and the extra instances of one service must not hide the missing ones of another.
    ready: services.reduce((sum, { ready, total }) => sum + Math.min(ready, total), 0),
    total: services.reduce((sum, { total }) => sum + total, 0),
  }));
}

/** A box, or a gap in a row through which the lines to `name` pass. `x` is its centre and `width` its share, both from 0 to 1. */
export interface Cell {
  readonly name: string;
  readonly isGap: boolean;
  readonly row: number;
  readonly x: number;
  readonly width: number;
}

export interface Layout {
  readonly rows: readonly (readonly Cell[])[];
  /** Each from a cell to one in the next row; only a line that closes a circle goes elsewhere. */
  readonly lines: readonly (readonly [Cell, Cell])[];
}

const gapWidth = 0.2;

/** Rows from the top, each below all that use it: a layered drawing after Sugiyama, Tagawa and Toda (1981), with one pass for the order. */
export function layOut(uses: ReadonlyMap<string, readonly string[]>): Layout {
  const rowOf = assignRows(uses);
  const cells = new Map<string, { -readonly [Key in keyof Cell]: Cell[Key] }>();
  const cellAt = (name: string, row: number): Cell => {
    const key = `${row} ${name}`;
    if (!cells.has(key)) cells.set(key, { name, isGap: row !== rowOf.get(name), row, x: 0, width: 0 });
    return cells.get(key)!;
  };
  const lines = new Map<string, readonly [Cell, Cell]>();
  for (const [name, row] of rowOf) cellAt(name, row);
  for (const [user, used] of uses)
    for (const name of used.filter((each) => each !== user)) {
      const last = rowOf.get(name)!;
      for (let from = cellAt(user, rowOf.get(user)!); from !== cellAt(name, last);) {
        const to = cellAt(name, Math.min(from.row + 1, last));
        lines.set(`${from.row} ${from.name} ${name}`, [from, to]);
        from = to;
      }
    }
  const rows = [...Map.groupBy(cells.values(), ({ row }) => row)].toSorted(([a], [b]) => a - b).map(([, row]) => row);
  const linesTo = Map.groupBy(lines.values(), ([, to]) => to);
  for (const row of rows) {
    const wanted = new Map(row.map((cell) => [cell, mean(linesTo.get(cell)?.map(([from]) => from.x) ?? [1])]));
    row.sort((a, b) => wanted.get(a)! - wanted.get(b)!);
    const whole = row.reduce((sum, { isGap }) => sum + (isGap ? gapWidth : 1), 0);
    let left = 0;
    for (const cell of row) {
      cell.width = (cell.isGap ? gapWidth : 1) / whole;
      cell.x = left + cell.width / 2;
      left += cell.width;
    }
  }
  return { rows, lines: [...lines.values()] };
}

const mean = (numbers: readonly number[]): number => numbers.reduce((sum, each) => sum + each, 0) / numbers.length;

function assignRows(uses: ReadonlyMap<string, readonly string[]>): ReadonlyMap<string, number> {
  // Users before what they use. A use that would close a circle is met again on the way down, and counts for nothing.
  const order = new Array<string>();
  const seen = new Set<string>();
  const visit = (name: string): void => {
    if (seen.has(name)) return;
    seen.add(name);
    for (const used of uses.get(name) ?? []) visit(used);
    order.unshift(name);
  };
  for (const name of uses.keys()) visit(name);
  const rows = new Map([...seen].map((name) => [name, 0]));
  const below = (name: string): readonly string[] =>
    (uses.get(name) ?? []).filter((used) => order.indexOf(used) > order.indexOf(name));
  for (const name of order) for (const used of below(name)) rows.set(used, Math.max(rows.get(used)!, rows.get(name)! + 1));
  // What nobody uses, such as a job, sinks to just above what it uses. That keeps its lines short.
  for (const name of order.filter((each) => rows.get(each) === 0 && below(each).length > 0))
    rows.set(name, Math.min(...below(name).map((used) => rows.get(used)!)) - 1);
  return rows;
}
