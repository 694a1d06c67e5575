/** The commands that take a worker from what it has to a layout, in an order that loses no request. */
import { serverOptions } from "./configuration.ts";
import { isRequestLane, lanesOf, mapNames, type Layout } from "./layout.ts";

export interface WorkerState {
  /** By "backend/server". */
  readonly servers: Map<string, { readonly pool: number; readonly isEnabled: boolean; readonly limit: number }>;
  readonly maps: Layout["maps"];
}

/** New servers come first, then the rows that lead to them; what is old goes last. */
export function changesTo(
  now: WorkerState,
  { servers, maps }: Layout,
): { readonly commands: readonly string[]; readonly next: WorkerState } {
  const [commands, next, listed] = [new Array<string>(), new Map(now.servers), new Set<string>()];
  for (const [name, server] of servers) {
    for (const lane of lanesOf(server)) {
      const [path, limit] = [`${lane}${server.pool}/${name}`, isRequestLane(lane) ? server.concurrency : 0];
      const found = now.servers.get(path);
      if (found === undefined) commands.push(`add server ${path} ${serverOptions(lane, server)}`);
      else if (found.limit !== limit) commands.push(`set maxconn server ${path} ${limit}`);
      if (found?.isEnabled !== true && server.role === "watched") commands.push(`enable health ${path}`);
      if (found?.isEnabled !== true) commands.push(`enable server ${path}`);
      next.set(path, { pool: server.pool, isEnabled: true, limit });
      listed.add(path);
    }
  }
  for (const map of mapNames) {
    for (const [key, value] of maps[map]) {
      const found = now.maps[map].get(key);
      if (found !== value) commands.push(`${found === undefined ? "add" : "set"} map ${map}.map ${key} ${value}`);
    }
  }
  for (const map of mapNames.toReversed())
    for (const key of now.maps[map].keys()) if (!maps[map].has(key)) commands.push(`del map ${map}.map ${key}`);
  // No row leads to a pool without listed servers. Its old ones stay enabled for the requests in its queue.
  const inUse = new Set([...servers.values()].map(({ pool }) => pool));
  for (const [path, found] of now.servers) {
    if (listed.has(path) || !found.isEnabled || !inUse.has(found.pool)) continue;
    commands.push(`disable server ${path}`);
    next.set(path, { ...found, isEnabled: false });
  }
  return { commands, next: { servers: next, maps } };
}
