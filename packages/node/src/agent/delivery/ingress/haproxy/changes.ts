/**
 * Computes the Runtime API commands that bring a running HAProxy worker to a new layout, without a reload. Rows of the map files send a
 * request to a pool, and a pool has one backend for each lane, that is, kind of connection: see layout.ts.
 */
import { serverOptions } from "./configuration.ts";
import { isRequestLane, lanesOf, mapNames, type Layout } from "./layout.ts";

export interface WorkerState {
  /** By "backend/server". */
  readonly servers: Map<string, { readonly pool: number; readonly isEnabled: boolean; readonly limit: number }>;
  readonly maps: Layout["maps"];
}

/** The order loses no request: add and enable servers, point map rows at their pools, delete old rows, and only then disable old servers. */
export function changesTo(
  current: WorkerState,
  { servers, maps }: Layout,
): { readonly commands: readonly string[]; readonly next: WorkerState } {
  const commands = new Array<string>();
  const next = new Map(current.servers);
  const wanted = new Set<string>();
  for (const [name, server] of servers) {
    for (const lane of lanesOf(server)) {
      const path = `${lane}${server.pool}/${name}`;
      const limit = isRequestLane(lane) ? server.concurrency : 0;
      const found = current.servers.get(path);
      if (found === undefined) commands.push(`add server ${path} ${serverOptions(lane, server)}`);
      else if (found.limit !== limit) commands.push(`set maxconn server ${path} ${limit}`);
      if (found?.isEnabled !== true && server.role === "watched") commands.push(`enable health ${path}`);
      if (found?.isEnabled !== true) commands.push(`enable server ${path}`);
      next.set(path, { pool: server.pool, isEnabled: true, limit });
      wanted.add(path);
    }
  }
  for (const map of mapNames) {
    for (const [key, value] of maps[map]) {
      const found = current.maps[map].get(key);
      if (found !== value) commands.push(`${found === undefined ? "add" : "set"} map ${map}.map ${key} ${value}`);
    }
  }
  // Rows of routes and ports rely on rows of the other maps, so those are added first and deleted last.
  for (const map of mapNames.toReversed())
    for (const key of current.maps[map].keys()) if (!maps[map].has(key)) commands.push(`del map ${map}.map ${key}`);
  // A pool with no server in the new layout gets no new requests. Its old servers stay enabled, to answer those that are still queued.
  const poolsInUse = new Set([...servers.values()].map(({ pool }) => pool));
  for (const [path, found] of current.servers) {
    if (wanted.has(path) || !found.isEnabled || !poolsInUse.has(found.pool)) continue;
    commands.push(`disable server ${path}`);
    next.set(path, { ...found, isEnabled: false });
  }
  return { commands, next: { servers: next, maps } };
}
