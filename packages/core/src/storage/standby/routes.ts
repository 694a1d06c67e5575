import * as Schema from "effect/Schema";
import { Written } from "../../kernel/route-shapes.ts";
import { route, routeGroup } from "../../kernel/route.ts";
import { SwitchToStandby } from "./commands.ts";

export const standbyRoutes = routeGroup("standbys", "The standbys of databases.", {
  switchOver: route({
    method: "POST",
    path: "/v1/volumes/{id}/switchover",
    roles: ["operator"],
    tenants: "own",
    summary: "Stop a database cleanly, and go on with its standby",
    description:
      "Refused unless both nodes answer, and the standby is in sync. `replication.standby` of the volume shows how it goes.",
    params: { id: Schema.String },
    success: Written,
    command: (_world, { params }) => SwitchToStandby.unparsed(params.id, {}),
  }),
});
