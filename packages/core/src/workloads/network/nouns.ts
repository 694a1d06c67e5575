/** Bridged machines: docs/internals/workloads.md. */
import { declaredBackup } from "../../kernel/declared-backup.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { networkRules } from "./decide.ts";
import * as events from "./events.ts";
import { vmNetworkRoutes } from "./routes.ts";
import { addressHolds, evolveHold, evolveNetwork, evolveNic, nics, vmNetworks } from "./state.ts";

export const vmNetwork = defineNoun({
  ...vmNetworks,
  events: events.networkEvents,
  commands: networkRules,
  evolve: evolveNetwork,
  routes: [vmNetworkRoutes],
  backup: declaredBackup(
    "vm-networks",
    events.VmNetwork,
    (id, network) => events.VmNetworkSet.of(id, { network }),
    (id) => [events.VmNetworkRemoved.of(id, {})],
  ),
});

export const nic = defineNoun({
  ...nics,
  events: events.nicEvents,
  commands: [],
  evolve: evolveNic,
  backup: declaredBackup(
    "nics",
    events.NicAllocation,
    (id, allocation) => events.NicAllocated.of(id, { nic: allocation }),
    (id) => [events.NicReleased.of(id, {})],
  ),
});

export const addressHold = defineNoun({ ...addressHolds, events: events.holdEvents, commands: [], evolve: evolveHold });
