/** The first frame of a connection: who may join, who gets a session, and who only a new certificate. */
import { successionStatement, type Frame, type Link } from "@aether/core/internal/cluster/agent-protocol/frames";
import { timeScale } from "@aether/core/internal/cluster/agent-protocol/times";
import { JoinAgent } from "@aether/core/internal/cluster/agent/commands";
import type { AgentRow } from "@aether/core/internal/cluster/agent/state";
import { currentGeneration } from "@aether/core/internal/cluster/generation/state";
import { nodeName } from "@aether/core/internal/kernel/grammar";
import { secretHash } from "../../agent/link/keys.ts";
import { deadlineMs, type AgentCertificate, type SessionPorts } from "./ports.ts";
import { refuse, send, type Refusal } from "./session.ts";

export const noGeneration: Refusal = { reason: "not_ready", message: "the cluster is not ready for agents yet", hint: "" };

/** For refusals that only a person can resolve. */
const retryMs = 60_000;

export async function join(p: SessionPorts, link: Link, frame: Frame<"join">, address: string): Promise<void> {
  if (!nodeName.pattern.test(frame.name))
    return refuse(link, { reason: "invalid", message: `a node's name has ${nodeName.expected}`, hint: "" });
  // Before the token is used: a member that cannot sign must not spend it.
  const authority = await p.authority();
  const key = await authority.readRequest(frame.request);
  if (key === null)
    return refuse(link, {
      reason: "invalid",
      message: "the certificate request is not one of a P-256 key, signed by it",
      hint: "",
    });
  const current = currentGeneration(p.store.world);
  if (current === undefined) return refuse(link, noGeneration);
  const fields = { hash: secretHash(frame.secret), key: key.digest, address: address.slice(0, 64) };
  const command = JoinAgent.of(frame.name, frame.observeOnly === true ? { ...fields, observeOnly: true } : fields);
  const answer = await p.gateway.settle({ command, actor: { name: p.node, role: "member" }, request: null }, deadlineMs);
  if (!answer.ok) {
    if (answer.rejection.reason === "unauthenticated") p.onRefused("agent join: token", "", address);
    return refuse(link, answer.rejection);
  }
  const { name, observeOnly } = answer.answer as { readonly name: string; readonly observeOnly?: true };
  const { generation, origins } = current;
  const certificate = await authority.certify(name, key.publicKey);
  send(link, {
    t: "joined",
    name,
    clusterId: p.clusterId,
    origin: origins[0] ?? p.clusterId,
    generation,
    ca: authority.ca,
    certificate,
    ...(observeOnly && { observeOnly }),
  });
  link.close();
}

/** Why its row does not let the holder of this certificate in, or null. */
export function rowRefusal(row: AgentRow | undefined, { name, digest }: AgentCertificate): Refusal | null {
  const hint = "to use this host again, join it with a new token";
  if (row === undefined) return { reason: "not_found", message: `the cluster has no node ${name}`, hint, retryMs };
  if (row.revoked || row.key !== digest) return { reason: "revoked", message: `node ${name} was revoked`, hint, retryMs };
  return row.left ? { reason: "left", message: `node ${name} has left the cluster`, hint, retryMs } : null;
}

/** Refuses an agent with other lease times. The leader's wait for a silent node covers its lease and its stop only if both use the same. */
export function timeScaleRefusal({ timeScale: theirs = 1 }: Frame<"hello">): Refusal | null {
  if (theirs === timeScale) return null;
  return {
    reason: "invalid",
    message: "this agent and the cluster have different lease times: one of them is a build for tests",
    hint: "run a released build on both",
    retryMs,
  };
}

/** Of another cluster id, or not valid now. */
export const isOutdated = (p: SessionPorts, { clusterId, from, until }: AgentCertificate): boolean =>
  clusterId !== p.clusterId || p.clock.now() < from || p.clock.now() >= until;

/**
 * Sends a new certificate. Call it only after a read barrier, for a certificate that the rows let in. An agent from before a recovery has
 * another cluster id, and also gets a `succession`: a signed statement that this cluster continues its former one.
 */
export async function renew(p: SessionPorts, link: Link, old: AgentCertificate): Promise<void> {
  const authority = await p.authority(old.clusterId === p.clusterId ? undefined : "shows");
  const certificate = await authority.certify(old.name, old.publicKey);
  const current = currentGeneration(p.store.world);
  if (old.clusterId === p.clusterId || current === undefined)
    return send(link, { t: "certificate", certificate, ca: authority.ca });
  const stated = { clusterId: p.clusterId, generation: current.generation, origins: current.origins };
  send(link, {
    t: "certificate",
    certificate,
    succession: { ...stated, signature: await authority.sign(successionStatement(stated)) },
  });
}
