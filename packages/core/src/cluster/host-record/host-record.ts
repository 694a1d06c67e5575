/** The noun `host-record`. It is in no backup, because a restore installs and removes nothing. */
import { reject } from "../../kernel/command.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { clusters } from "../cluster/state.ts";
import { RecordHosts } from "./commands.ts";
import { HostsRecorded } from "./events.ts";
import { hostRecordRoutes } from "./routes.ts";
import { evolveHostRecord, hostRecords } from "./state.ts";

export const hostsChangedMeanwhile = reject(
  "stale",
  "a command on another computer has changed the hosts meanwhile",
  "let it end, then run this again; see: aether cluster host list",
);

const record = RecordHosts.decidedBy((world, { id, replaces, nodes, installations }) => {
  if (world.get(clusters, id) === undefined)
    return reject("not_found", `there is no cluster ${id} here`, "see: aether cluster status");
  if (replaces !== (world.get(hostRecords, id)?.row.revision ?? 0)) return hostsChangedMeanwhile;
  return { events: [HostsRecorded.of(id, { nodes, installations })] };
});

export const hostRecord = defineNoun({
  ...hostRecords,
  events: [HostsRecorded],
  commands: [record],
  evolve: evolveHostRecord,
  routes: [hostRecordRoutes],
});
