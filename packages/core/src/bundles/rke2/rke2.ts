import * as Schema from "effect/Schema";
import { agents } from "../../cluster/agent/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { defineNoun, type BackupCodec } from "../../kernel/noun.ts";
import { rke2Controller } from "./controller.ts";
import { rke2ClusterRules, rke2NodeRules, validateSelection } from "./decide.ts";
import {
  rke2ClusterEvents,
  Rke2ClusterRemoved,
  Rke2ClusterSet,
  Rke2FirstServerChosen,
  Rke2Host,
  rke2NodeEvents,
  Rke2Selection,
} from "./events.ts";
import { rke2Routes } from "./routes.ts";
import { evolveRke2Cluster, evolveRke2Node, rke2Clusters, rke2Nodes, type Rke2ClusterRow } from "./state.ts";
import { rke2NodesInView, rke2SecretPaths, rke2SecretsOf } from "./view-key.ts";

const Wanted = Schema.Struct({ selection: Rke2Selection, first: Schema.NullOr(Rke2Host) });

/** A restore brings the first server back, and never forgets or replaces one. */
const backup: BackupCodec<Rke2ClusterRow> = {
  folder: "rke2-clusters",
  v: 1,
  upcast: {},
  wanted: (row) => row,
  row: (wanted) => wanted as Rke2ClusterRow,
  restore(id, now, wanted) {
    const chosen = now?.first ?? null;
    if (wanted === undefined) return chosen === null ? [Rke2ClusterRemoved.of(id, {})] : `${chosen.node} is its first server`;
    return decoded(Wanted, wanted, ({ selection, first }) => {
      const events = [
        ...(isSameJson(now?.selection, selection) ? [] : [Rke2ClusterSet.of(id, { selection })]),
        ...(chosen === null && first !== null ? [Rke2FirstServerChosen.of(id, { first })] : []),
      ];
      return events.length === 0 && chosen !== null ? `${chosen.node} stays its first server` : events;
    });
  },
  check: (_before, after, changed) =>
    [...changed].flatMap((id) => {
      const row = after.get(rke2Clusters, id)?.row;
      return (row && validateSelection(after, id, row.selection)) ?? [];
    })[0] ?? null,
};

export const rke2Cluster = defineNoun({
  ...rke2Clusters,
  events: rke2ClusterEvents,
  commands: rke2ClusterRules,
  evolve: evolveRke2Cluster,
  routes: [rke2Routes],
  backup,
});

export const rke2Node = defineNoun({
  ...rke2Nodes,
  events: rke2NodeEvents,
  commands: rke2NodeRules,
  evolve: evolveRke2Node,
  controller: rke2Controller,
  view: {
    key: rke2NodesInView,
    to: "self",
    render: ({ cluster, mode, server, serves }) => ({ cluster, mode, server, hasServed: serves !== null }),
  },
});

/** A host that takes over a node's name may see the old host's part until the controller has run. It gets no token for that part. */
export const rke2Grant: SecretGrant = {
  pathsFor(world, agent) {
    const row = world.get(rke2Nodes, agent)?.row;
    return row === undefined || row.key !== world.get(agents, agent)?.row.key ? [] : Object.values(rke2SecretsOf(row));
  },
  usersOf(world, path) {
    const name = path.split("/")[1] ?? "";
    const isUsed = Object.values(rke2SecretPaths(name)).includes(path) && world.get(rke2Clusters, name) !== undefined;
    return isUsed ? [`RKE2 cluster ${name}`] : [];
  },
};
