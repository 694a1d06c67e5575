import { agents } from "../../cluster/agent/state.ts";
import { isIpAddress } from "../ingress/settings.ts";
import type { World } from "../../kernel/world.ts";
import { isActive, isServing, placements } from "../../workloads/placement/state.ts";
import { servedAddressOf } from "./private-address.ts";
import type { Instance } from "./spec.ts";

/** The instances of a workload that may get traffic, ascending by id. `port` is a name in its template. Default: the first. */
export function servingInstances(world: World, workload: string, port?: string): readonly Instance[] {
  return world.by(placements, "workload", workload).flatMap(({ id, row }) => {
    if (!isActive(row) || !isServing(row) || world.get(agents, row.node)?.row.contact === "lost") return [];
    const { host = "", ports = [] } = row.report?.state ?? {};
    const found = ports.find(({ name }) => port === undefined || name === port);
    if (found === undefined || !isIpAddress(host)) return [];
    const address = servedAddressOf(world, { id, row })?.id;
    return [{ id, host, port: found.port, ...(address !== undefined && { address }) }];
  });
}
