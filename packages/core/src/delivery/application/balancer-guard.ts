/** Refuses a changed cluster file whose load balancer would defeat an allow list or a trusted proxy (ingress/hidden-visitors.ts). */
import { ClusterConfigured } from "../../cluster/cluster/events.ts";
import type { World } from "../../kernel/world.ts";
import { deploymentsOf } from "../deployment/state.ts";
import {
  allowedByRoutes,
  allowedInMaintenance,
  hiddenVisitorRefusal,
  trustedByEntrance,
  type AddressList,
} from "../ingress/hidden-visitors.ts";
import { entrances } from "../ingress/state.ts";
import { routings } from "../routing/state.ts";
import { services } from "./state.ts";
import type { Decision } from "../../kernel/command.ts";
import type { Proposal } from "../../kernel/guard.ts";

export function guardVisitorAddresses({ world, decision }: Proposal): Decision {
  const configured = decision.events.find((event) => event.type === ClusterConfigured.type);
  if (configured === undefined) return decision;
  return hiddenVisitorRefusal(configured["configuration"], collectAddressLists(world)) ?? decision;
}

/** Releases count too, because a queued or restored one is in no routing yet. A closing entrance is no target of the balancer. */
function collectAddressLists(world: World): readonly AddressList[] {
  const lists: AddressList[] = [];
  for (const { id, row } of world.all(entrances)) if (!row.closing) lists.push(trustedByEntrance(id, row.settings));
  for (const { id, row } of world.all(routings))
    lists.push(allowedByRoutes(id, row.routing.routes), allowedInMaintenance(id, row.maintenance));
  for (const { id, row } of world.all(services)) {
    const candidates = deploymentsOf(world, id, "open").map((deployment) => deployment.row.release);
    for (const release of [row.stable, row.restored, ...candidates]) lists.push(allowedByRoutes(id, release?.routes ?? []));
  }
  return lists;
}
