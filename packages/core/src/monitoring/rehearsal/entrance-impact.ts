/** What the loss of entrances does to every service that has a route. */
import { balancerHostOf } from "../../delivery/ingress/public-hosts.ts";
import { entrances, mayServe, type EntranceRow } from "../../delivery/ingress/state.ts";
import type { Stored } from "../../kernel/world.ts";
import type { Aftermath } from "./aftermath.ts";
import { returns, waits, type Impact } from "./subjects.ts";

const addressMoveMs = 5_000;

export function assessEntrances({ nodes, before }: Aftermath): { impacts: readonly Impact[]; notes: readonly string[] } {
  const isServing = ({ id, row }: Stored<EntranceRow>): boolean =>
    mayServe(before, id) && !row.closing && row.report?.state.phase === "serving";
  const lost = nodes.flatMap((node) => before.get(entrances, node) ?? []).filter(isServing);
  const left = [...before.all(entrances)].filter((entrance) => isServing(entrance) && !nodes.includes(entrance.id));
  const openAnother = "open a further entrance: aether ingress open --help";
  if (lost.length > 0 && left.length === 0) return { impacts: [waits("no entrance is left", openAnother)], notes: [] };

  const impacts: Impact[] = [];
  const notes: string[] = [];
  for (const { id, row } of lost) {
    const { virtual, loadBalancers = [] } = row.settings;
    const orphaned = loadBalancers.find((name) => !left.some((other) => other.row.settings.loadBalancers?.includes(name)));
    if (virtual !== undefined) {
      const isShared = left.some((other) => other.row.settings.virtual?.address === virtual.address);
      if (isShared) impacts.push(returns(addressMoveMs, `the address ${virtual.address} may have to move from ${id}`, null));
      else impacts.push(waits(`no other entrance has the address ${virtual.address}`, openAnother));
    } else if (orphaned !== undefined)
      impacts.push(waits(`no other entrance is behind the load balancer ${orphaned}`, openAnother));
    else if (loadBalancers.length > 0 || balancerHostOf(before) !== undefined)
      notes.push(`some requests fail until the load balancer's checks take ${id} out`);
    else notes.push(`${id} is an entrance: visitors are served only if your DNS records also name another`);
  }
  return { impacts, notes };
}
