/** The noun `cluster`; the id is the cluster's name. */
import { defineNoun } from "../kernel/noun.ts";
import { clusterRules } from "./decide.ts";
import { clusterEvents } from "./events.ts";
import { clusterRowOf, observedOfCluster, restoreCluster } from "./restore.ts";
import { evolveCluster } from "./state.ts";

export const cluster = defineNoun({
  name: "cluster",
  events: clusterEvents,
  commands: clusterRules,
  evolve: evolveCluster,
  backup: {
    folder: "cluster",
    v: 1,
    upcast: {},
    wanted: ({ size }) => ({ size }),
    observed: observedOfCluster,
    row: clusterRowOf,
    restore: restoreCluster,
  },
});
