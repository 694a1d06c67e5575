import { actorRefusal } from "../../cluster/cluster/access.ts";
import { entrances } from "../ingress/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject } from "../../kernel/command.ts";
import { sees } from "../../kernel/tenancy.ts";
import { isNewer } from "../../kernel/view.ts";
import { outdatedEntranceRefusal } from "../../old-data/outdated-entrances.ts";
import { removeRouting, setRouting } from "./change.ts";
import { cloudTlsRequestRefusal } from "./cloud-tls.ts";
import { RemoveRouting, ReportRouting, SetRouting, SetRoutingMaintenance, SyncRoutingPasswords } from "./commands.ts";
import { RoutingMaintenanceSet, RoutingReported } from "./events.ts";
import { passwordEvents } from "./passwords.ts";
import { routings } from "./state.ts";
import { allowedInMaintenance, hiddenVisitorRefusal } from "../ingress/hidden-visitors.ts";
import { theCluster } from "../../cluster/cluster/state.ts";

export const routingRules = [
  SetRouting.decidedBy((world, { id, routing }) => {
    const set = setRouting(world, id, routing);
    if ("rejected" in set) return set;
    return cloudTlsRequestRefusal(world, id, routing) ?? { events: set.events, answer: { revision: set.revision } };
  }),
  RemoveRouting.decidedBy((world, { id }) =>
    world.get(routings, id) === undefined
      ? reject("not_found", `there is no routing ${id}`, "see: aether ingress route list")
      : { events: removeRouting(world, id) },
  ),
  SetRoutingMaintenance.decidedBy((world, { id, maintenance }, context) => {
    const row = world.get(routings, id)?.row;
    if (row === undefined || !sees(context.actor, row.routing.tenant))
      return reject("not_found", `no service ${id} has routes`, "see: aether ingress route list");
    const refusal =
      actorRefusal(world, context) ??
      (maintenance && outdatedEntranceRefusal(world, "the maintenance")) ??
      hiddenVisitorRefusal(theCluster(world)?.row.configuration, [allowedInMaintenance(id, maintenance)]);
    if (refusal != null) return refusal;
    if (isSameJson(row.maintenance ?? null, maintenance)) return { events: [] };
    return { events: [RoutingMaintenanceSet.of(id, { revision: row.revision + 1, maintenance })] };
  }),
  SyncRoutingPasswords.decidedBy((world, { id }) => ({ events: passwordEvents(world, id) })),
  ReportRouting.decidedBy((world, { id, stamp, state }, { actor }) => {
    const row = world.get(routings, id)?.row;
    const entrance = actor.name;
    if (row === undefined || world.get(entrances, entrance) === undefined)
      return reject("forbidden", `agent ${entrance} has no routing ${id}`);
    const before = row.reports.find((report) => report.entrance === entrance);
    if (!isNewer(stamp, before?.stamp) || state.revision > row.revision || stamp.epoch.index < row.created)
      return reject("stale", `routing ${id} has a newer receipt`);
    return { events: [RoutingReported.of(id, { entrance, stamp, state })] };
  }),
];
