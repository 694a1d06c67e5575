/** How services are found: docs/internals/delivery.md. */
import { decoded } from "../../kernel/declared-backup.ts";
import { defineNoun, type BackupCodec } from "../../kernel/noun.ts";
import { toWatchers } from "../../network/node/state.ts";
import { feedFailing } from "./conditions.ts";
import { addressRules, endpointRules, feedObstacle, feedRules } from "./decide.ts";
import { addressEvents, endpointEvents, feedEvents, FeedRemovalOrdered, FeedSet } from "./events.ts";
import { FeedTarget } from "./feed-target.ts";
import { feedRoutes, serviceRoutes } from "./routes.ts";
import { addresses, endpoints, evolveAddress, evolveEndpoint, evolveFeed, feeds, type FeedRow } from "./state.ts";
import { addressesInView, endpointsInView } from "./view-key.ts";

export const endpoint = defineNoun({
  ...endpoints,
  events: endpointEvents,
  commands: endpointRules,
  evolve: evolveEndpoint,
  view: { key: endpointsInView, to: toWatchers, render: (row) => row },
  broadcast: { render: (row) => (row.isPrivate === true ? undefined : row) },
  routes: [serviceRoutes],
});

export const serviceAddress = defineNoun({
  ...addresses,
  events: addressEvents,
  commands: addressRules,
  evolve: evolveAddress,
  view: { key: addressesInView, to: "all", broadcast: true, render: (row) => row },
});

const feedBackup: BackupCodec<FeedRow> = {
  folder: "feeds",
  // A second cluster made from the backup must not write to the same zone.
  boundToCluster: true,
  v: 1,
  upcast: {},
  wanted: ({ target }) => target,
  observed: ({ target: _target, ...observed }) => observed,
  row: (wanted, observed) => ({ target: wanted as FeedTarget, removing: false, order: 0, seen: null, ...(observed as object) }),
  restore(id, now, wanted) {
    if (wanted === undefined) return now?.removing === false ? [FeedRemovalOrdered.of(id, {})] : [];
    return decoded(FeedTarget, wanted, (target) => feedObstacle(now?.target, target) ?? [FeedSet.of(id, { target })]);
  },
};

export const feed = defineNoun({
  ...feeds,
  events: feedEvents,
  commands: feedRules,
  evolve: evolveFeed,
  routes: [feedRoutes],
  backup: feedBackup,
  conditions: [feedFailing],
});
