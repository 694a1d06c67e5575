/**
 * The noun `cluster`; the id is the cluster's name. Every noun reads its row (state.ts), while its rules (decide.ts) also write the events
 * of members, cloud machines and settings.
 */
import { logTimeAhead } from "./conditions.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { quorumMargin } from "../member/conditions.ts";
import { clusterRules } from "./decide.ts";
import { clusterEvents } from "./events.ts";
import { portPolicyView } from "./port-policy.ts";
import { clusterRowOf, observedOfCluster, restoreCluster } from "./restore.ts";
import { clusterRoutes } from "./routes.ts";
import { clusters, evolveCluster } from "./state.ts";

export const cluster = defineNoun({
  ...clusters,
  events: clusterEvents,
  commands: clusterRules,
  evolve: evolveCluster,
  routes: [clusterRoutes],
  view: portPolicyView,
  backup: {
    folder: "cluster",
    boundToCluster: true,
    v: 1,
    upcast: {},
    wanted: ({ size }) => ({ size }),
    observed: observedOfCluster,
    row: clusterRowOf,
    restore: restoreCluster,
  },
  conditions: [quorumMargin, logTimeAhead],
});
