/**
 * What GET /metrics says of this member: facts that it has at hand, read at the moment of the request. A gauge whose value is null has no
 * sample.
 */
import { settings } from "@aether/core/internal/cluster/setting/state";
import { readdirSync } from "node:fs";
import { backups } from "@aether/core/internal/cluster/backup-job/state";
import { showFence } from "@aether/core/internal/fencing/fence/show";
import { fences } from "@aether/core/internal/fencing/fence/state";
import { fenceStates } from "@aether/core/internal/fencing/fence/transitions";
import { allMembers } from "@aether/core/internal/cluster/member/state";
import { contacts } from "@aether/core/internal/cluster/member/transitions";
import { summariseAgents } from "@aether/core/internal/maintenance/nodes/summary";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import type { EventStore } from "@aether/store/internal/types";
import { clusterRow } from "../../cluster/member/rows.ts";
import { version } from "../../base/process/version.ts";
import type { RunningMember } from "../../cluster/member/member.ts";
import type { AgentService } from "../../cluster/agent-sessions/service.ts";
import { counter, gauge } from "./kinds.ts";
import type { Labels, Metric } from "@aether/core/internal/monitoring/metrics/text-format";
import { workMetrics } from "./work-metrics.ts";

export interface MetricSources {
  readonly phase:
    | { readonly kind: "running"; readonly services: { readonly member: RunningMember; readonly agents: AgentService } }
    | { readonly kind: "opening" | "waiting" | "vouching" | "ended" };
  readonly configuration: Pick<NodeFile, "cluster" | "node">;
  readonly tls: { readonly until: number };
  readonly stalls: { readonly count: number; readonly ms: number };
}

export function memberMetrics(d: MetricSources): readonly Metric[] {
  const { phase, configuration, tls } = d;
  const { cluster, node } = configuration;
  const running = phase.kind === "running" ? phase.services.member : null;
  const info = { version, node_version: process.version, cluster: cluster.name, node: node.name };
  return [
    gauge("aether_build_info", "Version of this daemon, its cluster and node; always 1.", 1, info),
    gauge(
      "aether_member_running",
      "1 while this daemon takes part in consensus, 0 while it waits or starts.",
      running === null ? 0 : 1,
    ),
    gauge("aether_certificate_expiry_timestamp_seconds", "When this member's certificate ends.", tls.until / 1_000),
    ...processMetrics(),
    counter("aether_event_loop_stalls_total", "Times that this daemon did nothing for longer than 0.2 s.", d.stalls.count),
    counter("aether_event_loop_stalled_seconds_total", "Seconds spent in such stalls.", d.stalls.ms / 1_000),
    ...(running === null ? [] : [...raftMetrics(running), ...storeMetrics(running.store), ...clusterMetrics(running.store)]),
    ...(running === null ? [] : [...fenceMetrics(running.store), ...workMetrics(running.store.world)]),
    ...(phase.kind === "running" ? agentMetrics(phase.services.member.store, phase.services.agents) : []),
  ];
}

/** Names and meanings as every client library of Prometheus has them. */
function processMetrics(): readonly Metric[] {
  const { user, system } = process.cpuUsage();
  return [
    counter("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.", (user + system) / 1e6),
    gauge("process_resident_memory_bytes", "Resident memory size in bytes.", process.memoryUsage.rss()),
    gauge("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", performance.timeOrigin / 1_000),
    gauge("process_open_fds", "Number of open file descriptors.", openFiles()),
  ];
}

/** Null where the system does not tell. */
function openFiles(): number | null {
  try {
    return readdirSync("/proc/self/fd").length;
  } catch {
    return null;
  }
}

function raftMetrics({ driver, store }: RunningMember): readonly Metric[] {
  const { role, hard, last, membership, progress } = driver.status();
  const behind = [...progress].map(([member, { match }]) => ({ labels: { member }, value: Math.max(0, last.index - match) }));
  return [
    gauge("aether_raft_is_leader", "1 on the member that leads.", role.state === "leader" ? 1 : 0),
    gauge("aether_raft_has_leader", "1 while this member knows of a leader.", store.role.leader === 0 ? 0 : 1),
    gauge("aether_raft_term", "Current term.", hard.term),
    gauge("aether_raft_commit_index", "Newest entry known to be committed.", hard.commit),
    gauge("aether_raft_applied_index", "Newest entry applied to the rows.", store.applied),
    gauge("aether_raft_last_index", "Newest entry of this member's log.", last.index),
    gauge("aether_raft_voters", "Voting members.", membership.voters.length),
    gauge("aether_raft_learners", "Members that do not vote yet.", membership.learners.length),
    { name: "aether_raft_peer_lag_entries", type: "gauge", help: "On the leader: entries that a member lacks.", samples: behind },
  ];
}

function storeMetrics(store: EventStore): readonly Metric[] {
  const { rows, inFlight, first, flushed } = store.stats();
  return [
    gauge("aether_settings_bytes", "Stored size of all settings, which is limited.", store.world.storedBytes?.(settings) ?? 0),
    gauge("aether_store_rows", "Rows of the world.", rows),
    gauge("aether_store_commands_in_flight", "Commands that wait to be committed.", inFlight),
    gauge("aether_log_first_index", "Oldest entry that is held.", first),
    gauge("aether_store_flushed_index", "Newest entry whose rows are on disk.", flushed),
  ];
}

function clusterMetrics({ world }: EventStore): readonly Metric[] {
  const nodes = new Map<string, { labels: Labels; value: number }>();
  for (const row of allMembers(world)) {
    if (row.left) continue;
    const key = `${row.duty} ${row.contact}`;
    const seen = nodes.get(key) ?? { labels: { duty: row.duty, contact: row.contact }, value: 0 };
    nodes.set(key, { ...seen, value: seen.value + 1 });
  }
  const cluster = clusterRow(world);
  const backup = cluster === undefined ? undefined : world.get(backups, cluster.name)?.row;
  const backupFailing = backup === undefined ? null : Number(backup.failed !== null);
  const seconds = (at: number | undefined): number | null => (at === undefined ? null : at / 1_000);
  return [
    {
      name: "aether_nodes",
      type: "gauge",
      help: "Members by duty and by what the leader hears of them.",
      samples: [...nodes.values()],
    },
    counter(
      "aether_access_refused_total",
      "Connections and requests that the cluster has refused.",
      cluster?.refusals.total ?? 0,
    ),
    gauge("aether_backup_last_success_timestamp_seconds", "When the newest backup was recorded.", seconds(backup?.last?.at)),
    gauge("aether_backup_last_push_timestamp_seconds", "When a backup last reached the remote.", seconds(backup?.pushed?.at)),
    gauge("aether_backup_failing", "1 while the newest backup has failed.", backupFailing),
  ];
}

function agentMetrics({ world }: EventStore, { hub, fault }: AgentService): readonly Metric[] {
  const summary = summariseAgents(world);
  const samples = contacts.map((contact) => ({ labels: { contact }, value: summary[contact] }));
  return [
    { name: "aether_agents", type: "gauge", help: "Agents by what the leader hears of them.", samples },
    gauge("aether_agents_expected", "Agents that the provider is to make.", summary.expected),
    gauge("aether_agents_revoked", "Revoked agents that are still listed.", summary.revoked),
    gauge("aether_agents_unreported", "Agents that the cluster waits for after a recovery.", summary.unreported),
    gauge("aether_agent_sessions", "Agents that this member serves.", hub.sessions),
    gauge("aether_agent_port_failing", "1 while this member cannot open its port for agents.", fault === null ? 0 : 1),
  ];
}

function fenceMetrics({ world }: EventStore): readonly Metric[] {
  const samples = fenceStates.map((state) => ({ labels: { state }, value: world.countBy(fences, "state", state) }));
  const stuck = [...world.all(fences)].filter(({ id }) => showFence(world, id).needsPerson);
  return [
    { name: "aether_fences", type: "gauge", help: "Nodes by the state of their newest fence.", samples },
    gauge("aether_fences_needing_person", "Fences that wait for an operator.", stuck.length),
  ];
}
