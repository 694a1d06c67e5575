/** The noun `site-hub`. It is in no backup: a cluster that is made from one must not report under its original's name by itself. */
import { nothing } from "../../kernel/command.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { ConnectHub, DisconnectHub, RecordHubDelivery } from "./commands.ts";
import { HubConnected, HubDeliveryRecorded, HubDisconnected, hubEvents } from "./events.ts";
import { hubRoutes, noHub } from "./routes.ts";
import { evolveHub, hubs } from "./state.ts";

export const siteHub = defineNoun({
  ...hubs,
  events: hubEvents,
  commands: [
    // Also when nothing changes, so that a summary goes out at once, and its outcome is recorded.
    ConnectHub.decidedBy((_world, { id, addresses, ca }) => ({ events: [HubConnected.of(id, { addresses, ca })] })),
    DisconnectHub.decidedBy((world, { id }) => (world.get(hubs, id) ? { events: [HubDisconnected.of(id, {})] } : noHub)),
    RecordHubDelivery.decidedBy((world, { id, fault, pins, ca }) =>
      world.get(hubs, id) ? { events: [HubDeliveryRecorded.of(id, { fault, pins, ca })] } : nothing,
    ),
  ],
  evolve: evolveHub,
  routes: [hubRoutes],
  conditions: [
    {
      name: "hub-unreachable",
      about: "this site's summaries do not reach its hub",
      severity: "warning",
      forMs: 0,
      check: ({ delivery }) =>
        delivery === null || delivery.fault === ""
          ? null
          : {
              summary: `the hub gets no summary: ${delivery.fault}`,
              next: { when: "if the hub's address or a key has changed", command: "aether site connect --help" },
            },
    },
  ],
});
