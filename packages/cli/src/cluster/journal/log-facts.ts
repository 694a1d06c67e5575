/** Reads what the log says of a cluster's nodes and hosts, also while some members are dead or there is no quorum. */
import { isMemberName } from "@aether/core/internal/cluster/agent/state";
import type { ManagedAgent } from "@aether/core/internal/cluster/cloud-instance/managed-agent-routes";
import { emptyHostRecord, type HostRecordRow } from "@aether/core/internal/cluster/host-record/state";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import { clientOf, type Api, type CloudInstanceAnswer, type ClusterAnswer, type NodeAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { NoAccess } from "../../base/context/https-api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { hasAgentsAndWorkloads } from "../old-data/old-cluster.ts";

export interface AnsweringMember {
  readonly endpoint: string;
  readonly api: Api;
  readonly cluster: ClusterAnswer;
  /** False if no quorum has confirmed the answer. */
  readonly isCurrent: boolean;
}

export interface LogFacts {
  readonly cluster: ClusterAnswer;
  /** Without those that have left. */
  readonly members: readonly NodeAnswer[];
  /** Those that `cluster scale --agents` has made. */
  readonly agents: readonly Pick<ManagedAgent, "name" | "standing">[];
  readonly machines: readonly CloudInstanceAnswer[];
  readonly record: HostRecordRow;
}

const askMs = 4_000;
/** A member that has answered once is at least that far, so its further answers need no quorum. */
const fromItsRows = { query: { consistency: "stale" }, timeoutMs: askMs } as const;

/**
 * Asks all at once, and only those that answer for the quorum's word, so that silent hosts cost one timeout at most. The first current answer
 * wins, or else the member that has applied most.
 */
export async function findAnsweringMember(connection: Connection): Promise<AnsweringMember> {
  const asked = connection.context.endpoints.map(async (endpoint) => {
    const api = connection.member(endpoint);
    return { endpoint, api, isCurrent: false, cluster: await clientOf(api).cluster.get(fromItsRows) };
  });
  const confirmed = asked.map(async (answer) => {
    const member = await answer;
    return { ...member, isCurrent: true, cluster: await clientOf(member.api).cluster.get({ timeoutMs: askMs }) };
  });
  const current = await Promise.any(confirmed).catch(() => null);
  if (current !== null) return current;
  const ends = await Promise.allSettled(asked);
  const answers = ends.flatMap((end) => (end.status === "fulfilled" ? [end.value] : []));
  const [newest] = answers.toSorted((a, b) => b.cluster.index - a.cluster.index);
  if (newest !== undefined) return newest;
  const failures = ends.flatMap((end): unknown[] => (end.status === "rejected" ? [end.reason] : []));
  throw (
    failures.find((failure) => failure instanceof NoAccess) ?? failures[0] ?? new Failure(exit.notReady, "no member is known", "")
  );
}

export async function readLogFacts(member: AnsweringMember): Promise<LogFacts> {
  const { cluster } = member;
  const client = clientOf(member.api);
  const { nodes } = await client.nodes.list(fromItsRows);
  const { instances } = await client.instances.list(fromItsRows);
  const agents = hasAgentsAndWorkloads(cluster.featureLevel) ? (await client.managedAgents.list(fromItsRows)).agents : [];
  return {
    cluster,
    members: nodes.filter(({ left }) => !left),
    agents: agents.filter(({ name }) => !isMemberName(name)),
    machines: instances,
    record: await readHostRecord(member),
  };
}

/** A cluster below the floor has none. Its journal is renewed too, so that it can be started and upgraded. */
export async function readHostRecord({ api, cluster }: Pick<AnsweringMember, "api" | "cluster">): Promise<HostRecordRow> {
  return isBelowFloor(cluster.featureLevel) ? emptyHostRecord : clientOf(api).hostRecord.get(fromItsRows);
}
