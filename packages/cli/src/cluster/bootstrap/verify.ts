/** The last step of a bootstrap. Ready means that it was seen to work, on every member. */
import { MarkClusterReady } from "@aether/core/internal/cluster/cluster/commands";
import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import { clientOf, type MemberAnswer } from "../../base/context/api.ts";
import { compareDigests } from "../../base/members/members.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { isNotReady, waitFor, type Probed } from "../../base/terminal/wait.ts";
import { submit, type Peers } from "../provision/form.ts";
import type { Identity } from "../provision/identity.ts";
import type { Bootstrap, Did } from "../provision/steps.ts";
import { verifyMemberRoles } from "./member-roles.ts";
import { reconcileLocalAgents } from "../provision/local-agents.ts";
import { createdResourcesIn } from "@aether/core/internal/config/created-resources";

export interface ReadyCluster {
  readonly name: string;
  readonly id: string;
  readonly state: "ready";
  readonly leader: string;
  readonly index: number;
  readonly members: readonly {
    readonly id: number;
    readonly name: string;
    readonly address: string | null;
    readonly duty: string;
  }[];
  /** Keys of the file that a cluster which was there already has other values of; left out when there are none. */
  readonly differs?: readonly string[];
  /** Whether its members run workloads. This and `entrances` are told only by the run that finishes the cluster. */
  readonly runsWorkloads?: boolean;
  /** The URLs of the members' entrances that serve; left out when there are none. */
  readonly entrances?: readonly string[];
  /** The address of the load balancer that Aether has created. */
  readonly loadBalancer?: string;
}

interface Agreement {
  readonly answers: readonly MemberAnswer[];
  readonly words: string;
}

/** If the members are not all seen at the same index within this time, something keeps writing. That does not happen in a new cluster. */
const streamMs = 2_000;

/**
 * Waits until every node is on duty and every member calls itself ready, and marks the cluster as ready in its log. The journal says "ready"
 * only after the agents and the members' states are checked too. In a cluster that was ready before, nodes may be off duty.
 */
export async function verifyReadiness(b: Bootstrap, identity: Identity, peers: Peers): Promise<Did<ReadyCluster>> {
  const wasReady = b.steps.journal.state === "ready";
  const report = (text: string): void => b.steps.inform(text);
  const wait = { withinMs: b.waitMs, inform: report, hint: "aether cluster status shows which one is not" };
  if (!wasReady) await waitFor({ ...wait, what: "every node is on duty", waitsOut: isNotReady }, () => allOnDuty(peers));
  await waitFor({ ...wait, what: "every member is ready" }, () => allReady(peers));
  if (!wasReady) {
    await submit(b, peers.api, MarkClusterReady.of(b.plan.name, {}), `bootstrap/${identity.clusterId}/ready`);
  }
  const agents = await reconcileLocalAgents(identity.context, { ...wait, journal: b.steps.journal, folder: b.folder });
  const roles = await verifyMemberRoles(b, identity);
  const started = agents.length === 0 ? "" : `, ${counted(agents.length, "agent")} started`;
  const { answers, words } = await waitFor(
    { ...wait, what: "all members have the same state" },
    equalOrCaughtUp(peers, b.waitMs),
  );
  const leader = answers.find((answer) => answer.leader?.member === answer.member) ?? answers[0];
  if (leader === undefined) throw new Error("a cluster has members");
  const { nodes } = await clientOf(peers.api).nodes.list();
  if (!wasReady) await b.steps.write({ state: "ready" });
  const members = nodes
    .filter((node) => !node.left)
    .map(({ member, name, address, duty }) => ({ id: member, name, address, duty }));
  const ready = { name: b.plan.name, id: identity.clusterId, state: "ready", index: leader.applied, members } as const;
  const unusual = members.filter(({ duty }) => duty !== "on-duty").map(({ name, duty }) => `, ${name} is ${dutyWord(duty)}`);
  const loadBalancer = createdResourcesIn(b.steps.journal.configuration)?.load_balancer_address;
  return {
    result: {
      ...ready,
      ...roles,
      ...(loadBalancer !== undefined && { loadBalancer }),
      leader: leader.leader?.node ?? leader.node,
    },
    detail: `${wasReady ? "already there: " : ""}${counted(answers.length, "member")}, ${words}${started}${unusual.join("")}`,
  };
}

async function allOnDuty(peers: Peers): Promise<{ ready: null } | { waiting: string }> {
  const { nodes } = await clientOf(peers.api).nodes.list();
  const waiting = nodes.filter((node) => node.duty !== "on-duty").map((node) => `${node.name} is ${dutyWord(node.duty)}`);
  return waiting.length === 0 && nodes.length > 0 ? { ready: null } : { waiting: waiting.join(", ") };
}

async function allReady(peers: Peers): Promise<{ ready: null } | { waiting: string }> {
  const verdicts = await Promise.all(
    peers.all.map(async ({ name, api }) => {
      try {
        await clientOf(api).health.ready({ timeoutMs: 2_000 });
        return null;
      } catch (error) {
        if (error instanceof Failure && error.code === exit.notReady) return `${name}: ${error.message}`;
        throw error;
      }
    }),
  );
  const waiting = verdicts.filter((verdict) => verdict !== null);
  return waiting.length === 0 ? { ready: null } : { waiting: waiting.join("; ") };
}

/**
 * Ready when all members show the same state at the same index. Under a stream of writes they are hardly ever caught at one
 * index; then it is enough that each has applied all that was committed when this began, and that none differs.
 */
function equalOrCaughtUp(peers: Peers, timeoutMs: number): () => Promise<Probed<Agreement>> {
  const since = performance.now();
  let goal: number | null = null;
  return async () => {
    const answers = await Promise.all(peers.all.map(({ api }) => clientOf(api).health.member({ timeoutMs })));
    const { equal, index } = compareDigests(answers);
    if (equal === false) {
      const hint = "this must not happen: keep the nodes' folders and report it";
      throw new Failure(exit.failed, `the members' states differ at index ${index}`, hint);
    }
    if (equal === true) return { ready: { answers, words: `states equal at index ${index}` } };
    goal ??= Math.max(...answers.map(({ commit }) => commit));
    const reached = goal;
    const caughtUp = answers.every(({ applied }) => applied >= reached);
    if (caughtUp && performance.now() - since > streamMs) return { ready: { answers, words: `all beyond index ${reached}` } };
    return { waiting: "members are at different indexes" };
  };
}
