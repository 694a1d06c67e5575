import { entrances } from "../ingress/state.ts";
import { reject } from "../../kernel/command.ts";
import { isNewer } from "../../kernel/view.ts";
import { removeRouting, setRouting } from "./change.ts";
import { RemoveRouting, ReportRouting, SetRouting } from "./commands.ts";
import { RoutingReported } from "./events.ts";
import { routings } from "./state.ts";

export const routingRules = [
  SetRouting.decidedBy((world, { id, routing }) => {
    const set = setRouting(world, id, routing);
    return "rejected" in set ? set : { events: set.events, answer: { revision: set.revision } };
  }),
  RemoveRouting.decidedBy((world, { id }) =>
    world.get(routings, id) === undefined
      ? reject("not_found", `there is no routing ${id}`, "see: aether ingress route list")
      : { events: removeRouting(world, id) },
  ),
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
