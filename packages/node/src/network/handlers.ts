/** The routes of the private network that ask agents. */
import * as Schema from "effect/Schema";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import type { World } from "@aether/core/internal/kernel/world";
import { connectTopic, peersTopic, type ConnectAnswer } from "@aether/core/internal/network/protocol/report";
import { planCheck, type CheckPlan } from "@aether/core/internal/network/status/check";
import { privateNetworkRoutes } from "@aether/core/internal/network/status/routes";
import {
  PeerStatuses,
  type CheckRequest,
  type CheckStep,
  type NetworkCheck,
  type NetworkStatus,
} from "@aether/core/internal/network/status/shapes";
import { networkStatus } from "@aether/core/internal/network/status/status";
import type { Question, Reply } from "../cluster/agent-sessions/questions.ts";
import type { ClusterServices } from "../cluster/module.ts";
import { handle, type Handler } from "../cluster/server/handler.ts";

type Ask = (question: Question) => Promise<readonly Reply[]>;
type Reader = Pick<Identity, "name">;

export interface NetworkParts extends Pick<ClusterServices, "store" | "gateway"> {
  readonly agents: { readonly ask: Ask };
}

const barrierMs = 5_000;
const peersMs = 2_000;
const connectMs = 6_000;
const askedNodesMax = 50;

const isPeers = Schema.is(PeerStatuses);
const isConnectAnswer = Schema.is(
  Schema.Struct({
    outcome: Schema.Literals(["connected", "refused", "unreachable", "timed-out"]),
    tookMs: Schema.Number,
    isFromNode: Schema.Boolean,
  }),
);

export const networkHandlers: readonly Handler<NetworkParts>[] = [
  handle(privateNetworkRoutes.routes.status, async ({ store, gateway, agents }, { query, caller }) => {
    const barrier = query.consistency === "stale" ? 0 : await gateway.barrier(barrierMs);
    if (typeof barrier !== "number") return barrier;
    return readStatus(store.world, (question) => agents.ask(question), caller, query.node);
  }),
  handle(privateNetworkRoutes.routes.check, async ({ store, gateway, agents }, { payload, caller }) => {
    const barrier = await gateway.barrier(barrierMs);
    if (typeof barrier !== "number") return barrier;
    return runCheck(store.world, (question) => agents.ask(question), caller, payload);
  }),
];

export async function readStatus(world: World, ask: Ask, reader: Reader, node?: string): Promise<NetworkStatus | Rejection> {
  const status = networkStatus(world, reader, node);
  if (node !== undefined && status.nodes.length === 0)
    return reject("not_found", `node ${node} is not in the private network`, "see: aether network");
  const names = status.nodes
    .filter(({ state, isLost }) => state === "ready" && !isLost)
    .toSorted((a, b) => b.brokenPaths.length - a.brokenPaths.length)
    .slice(0, askedNodesMax)
    .map(({ name }) => name);
  const replies = names.length === 0 ? [] : await ask({ names, topic: peersTopic, body: {}, withinMs: peersMs });
  const peers = new Map(replies.flatMap(({ name, body }) => (isPeers(body) ? [[name, body] as const] : [])));
  return { ...status, nodes: status.nodes.map((shown) => ({ ...shown, peers: peers.get(shown.name) ?? null })) };
}

export async function runCheck(world: World, ask: Ask, reader: Reader, request: CheckRequest): Promise<NetworkCheck | Rejection> {
  const plan = planCheck(world, reader, request);
  if ("rejected" in plan) return plan;
  const { trial, ...check } = plan;
  if (trial === undefined) return { ...check, isReached: false };
  const [reply] = await ask({ names: [trial.node], topic: connectTopic, body: trial.request, withinMs: connectMs });
  const silence = { verdict: "unknown", message: `${trial.node} could not try it: ${reply?.fault ?? "no answer"}` } as const;
  const outcome = isConnectAnswer(reply?.body) ? evaluateAnswer(check.to, trial, reply.body) : silence;
  return { ...check, isReached: outcome.verdict === "passed", steps: [...check.steps, { step: "connect", ...outcome }] };
}

function evaluateAnswer(
  callee: string,
  { node, request, isDeclared }: NonNullable<CheckPlan["trial"]>,
  { outcome, tookMs, isFromNode }: Omit<ConnectAnswer, "appliedIndex">,
): Omit<CheckStep, "step"> {
  const target = `${request.address}:${request.port}`;
  const source = isFromNode ? `, from the caller's node ${node}` : "";
  if (outcome === "connected") return { verdict: "passed", message: `connected to ${target} in ${tookMs} ms${source}` };
  if (isFromNode && !isDeclared)
    return { verdict: "unknown", message: `only the caller's node ${node} could try it, and a node reaches only declared ports` };
  if (outcome === "refused") {
    const hint = `its program must listen at that port, and not only on loopback; see: aether logs ${callee}`;
    return { verdict: "failed", message: `${target} refuses the connection${source}`, hint };
  }
  const message = outcome === "timed-out" ? `${target} does not answer${source}` : `there is no route to ${target}${source}`;
  return { verdict: "failed", message, hint: `see: aether network status --node ${node}` };
}
