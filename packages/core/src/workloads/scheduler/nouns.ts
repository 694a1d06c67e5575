/** The four nouns whose rules read each other's rows. */
import { auctionEvents } from "../auction/events.ts";
import { auctions, evolveAuction } from "../auction/state.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { placementRules } from "../placement/decide.ts";
import { placementEvents } from "../placement/events.ts";
import { placementFacts } from "../placement/facts.ts";
import { evolvePlacement, placements } from "../placement/state.ts";
import { placementView } from "../placement/view.ts";
import { volumeEvents } from "../../storage/volume/events.ts";
import { volumeBackup } from "../../storage/volume/restore.ts";
import { evolveVolume, volumes } from "../../storage/volume/state.ts";
import { volumeView } from "../../storage/volume/view.ts";
import { workloadEvents } from "../workload/events.ts";
import { workloadBackup } from "../workload/restore.ts";
import { evolveWorkload, workloads } from "../workload/state.ts";
import { auctionRules } from "./auction-rules.ts";
import { volumeWaits, workloadConditions } from "./conditions.ts";
import { poolRoutes } from "./pool-routes.ts";
import { workloadRoutes } from "./routes.ts";
import { tenantRoutes } from "./tenant-routes.ts";
import { volumeRules } from "./volume-rules.ts";
import { workloadRules } from "./workload-rules.ts";

export const workload = defineNoun({
  ...workloads,
  events: workloadEvents,
  commands: workloadRules,
  evolve: evolveWorkload,
  routes: [workloadRoutes, poolRoutes, tenantRoutes],
  backup: workloadBackup,
  conditions: workloadConditions,
});

export const volume = defineNoun({
  ...volumes,
  events: volumeEvents,
  commands: volumeRules,
  evolve: evolveVolume,
  view: volumeView,
  backup: volumeBackup,
  conditions: [volumeWaits],
});

export const placement = defineNoun({
  ...placements,
  events: placementEvents,
  commands: placementRules,
  evolve: evolvePlacement,
  view: placementView,
  facts: placementFacts,
});

export const auction = defineNoun({ ...auctions, events: auctionEvents, commands: auctionRules, evolve: evolveAuction });
