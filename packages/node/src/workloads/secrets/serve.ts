/** Gives agents the secrets that they are granted: one question, and one frame for each reference (docs/internals/workloads.md). */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { parseSecretReference, type SecretReference } from "@aether/core/internal/config/references";
import { compareEpochs, type Epoch } from "@aether/core/internal/kernel/view";
import type { World } from "@aether/core/internal/kernel/world";
import { currentGeneration } from "@aether/core/internal/cluster/generation/state";
import { listStorageGrants } from "@aether/core/internal/storage/job/grant";
import { referenceText } from "@aether/core/internal/workloads/spec/secrets";
import { carriedSecretBytesMax } from "@aether/core/internal/storage/job/limits";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { fetchedMax, type FetchedSecret } from "@aether/core/internal/workloads/secret/names";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import { secretGrants } from "@aether/core/internal/registry";
import { firstFrame } from "../../agent/workloads/streams/hop.ts";
import type { Gateway } from "../../cluster/gateway/gateway.ts";
import { rowRefusal } from "../../cluster/agent-sessions/admission.ts";
import type { ServeSecrets } from "../../cluster/agent-sessions/listener.ts";
import type { AgentCertificate } from "../../cluster/agent-sessions/ports.ts";
import { sharedBarrier } from "../../cluster/agent-sessions/shared-barrier.ts";
import { storageSecretServer } from "./repository-keys.ts";
import { type SealingKey, seal } from "./seal.ts";
import type { MemberSecrets } from "./service.ts";

export interface ServeParts {
  readonly secrets: Pick<MemberSecrets, "forAgent"> & Partial<Pick<MemberSecrets, "keyring">>;
  readonly store: { readonly world: World };
  readonly gateway: Pick<Gateway, "barrier">;
  readonly clusterId: string;
  readonly clock: () => number;
  /** The index up to which the rows have every change of access and secrets. Without it nothing is given without a quorum. */
  readonly known?: () => number;
}

type Answer = (
  agent: AgentCertificate,
  references: readonly SecretReference[],
  staleSince?: Epoch,
  toSeal?: readonly string[],
) => Promise<readonly FetchedSecret[]>;

const questionMs = 5_000;
const barrierMs = 3_000;
const connectionMs = 20_000;
/** The most questions under way: at this member, and from one agent. */
const memberMax = 512;
const agentMax = 32;

export function secretsForAgents(p: ServeParts): ServeSecrets {
  const answer = answerer(p);
  return (agent, websocket) => {
    const timer = setTimeout(() => websocket.terminate(), connectionMs).unref();
    websocket.on("error", () => websocket.terminate()).once("close", () => clearTimeout(timer));
    const serve = async (): Promise<void> => {
      const question = await firstFrame(websocket, questionMs);
      const references = parseReferences(question);
      if (references !== null)
        for (const one of await answer(agent, references, parseStaleSince(question), parseValuesToSeal(question)))
          websocket.send(JSON.stringify(one));
      websocket.close();
    };
    serve().catch(() => websocket.terminate());
  };
}

/**
 * All that it checks is read after a barrier, so a placement that has ended, or a revocation, counts on every member.
 *
 * With `staleSince`, the epoch of its view, an agent that has lost its copies also takes an answer without a quorum. This member may then
 * have missed a revocation. That gives nothing away: it hands out only values in its own rows, to a key that those same rows grant them to,
 * so the agent could have fetched just these before it was revoked. Outside stores are not asked, since they have today's values.
 */
export function answerer({ secrets, store, gateway, clusterId, clock, known }: ServeParts): Answer {
  const barrier = sharedBarrier(systemClock, (ms) => gateway.barrier(ms));
  const serveStorage = storageSecretServer(secrets);
  const asking: string[] = [];
  const answer: Answer = async (agent, references, staleSince, toSeal) => {
    const at = await barrier(barrierMs);
    const { world } = store;
    const isStale = typeof at !== "number";
    if (isStale) {
      if (staleSince === undefined || known === undefined) return outage(references, at.message);
      // An instance that was restarted for a new value would keep the old one for good.
      if (compareEpochs({ generation: currentGeneration(world)?.generation ?? 0, index: known() }, staleSince) < 0)
        return outage(references, "the member that is left knows less than this node");
      if (references.some(({ path, version }) => version !== undefined || sealedAt(world, path) === undefined))
        return outage(references, "without a quorum a member gives only the cluster's own secrets");
    }
    // Nobody renews a certificate without a leader, and an expired one would get a new one for its key.
    const hasExpired = !isStale && clock() >= agent.until;
    if (agent.clusterId !== clusterId || hasExpired || rowRefusal(world.get(agents, agent.name)?.row, agent) !== null)
      return outage(references, `the certificate of node ${agent.name} is outdated or revoked`);
    if (toSeal !== undefined) {
      const [key] = (await secrets.keyring?.()) ?? [];
      if (key === undefined) return outage(references, "the member has no key for secrets");
      return references.map(({ path }, position) => sealForRestore(world, agent.name, key, path, toSeal[position] ?? ""));
    }
    const granted = new Set(secretGrants.flatMap((grant) => grant.pathsFor(world, agent.name)));
    const allowed = references.filter(({ path }) => granted.has(path));
    const values = await secrets.forAgent(allowed);
    const askedPaths = references.map(({ path }) => path);
    const ofStorage = listStorageGrants(world, agent.name, askedPaths);
    // The agent's view is behind, and will tell it to stop.
    const refusal = (path: string) => ({ fault: `nothing on node ${agent.name} names the secret ${path}`, isOutage: true });
    const answerOne = async (reference: SecretReference): Promise<FetchedSecret> => {
      const grant = ofStorage.get(referenceText(reference));
      return (grant === undefined ? values[allowed.indexOf(reference)] : await serveStorage(grant)) ?? refusal(reference.path);
    };
    return Promise.all(references.map(answerOne));
  };
  return async (agent, references, staleSince, toSeal) => {
    if (asking.length >= memberMax || asking.filter((name) => name === agent.name).length >= agentMax)
      return outage(references, "the member is busy");
    asking.push(agent.name);
    return answer(agent, references, staleSince, toSeal).finally(() => asking.splice(asking.indexOf(agent.name), 1));
  };
}

/** A receipt is a command, and no command holds plaintext. So the node of a restore has the backup's values sealed before it reports them. */
function sealForRestore(world: World, node: string, key: SealingKey, path: string, base64: string): FetchedSecret {
  const restores = world.by(volumeJobs, "view", node).filter(({ row }) => row.task.kind === "restore");
  const isOrdered = restores.some(({ row }) => row.order?.secrets?.some((secret) => secret.path === path) === true);
  if (!isOrdered) return { fault: `nothing on node ${node} restores the secret ${path}`, isOutage: true };
  const value = Buffer.from(base64, "base64");
  if (value.length === 0 || value.length > carriedSecretBytesMax)
    return { fault: `the value of ${path} is empty or too long`, isOutage: false };
  return { value: btoa(JSON.stringify(seal(key, path, value))) };
}

function parseValuesToSeal(question: unknown): readonly string[] | undefined {
  const { toSeal } = question as { readonly toSeal?: unknown };
  return Array.isArray(toSeal) ? toSeal.map(String) : undefined;
}

const outage = (references: readonly SecretReference[], fault: string) => references.map(() => ({ fault, isOutage: true }));

function parseReferences(question: unknown): readonly SecretReference[] | null {
  const texts = (question as { readonly references?: unknown } | null)?.references;
  if (!Array.isArray(texts) || texts.length > fetchedMax) return null;
  const references = texts.flatMap((text) => (typeof text === "string" ? (parseSecretReference(text) ?? []) : []));
  return references.length === texts.length ? references : null;
}

function parseStaleSince(question: unknown): Epoch | undefined {
  const { generation, index } =
    (question as { readonly staleSince?: Partial<Record<keyof Epoch, unknown>> | null }).staleSince ?? {};
  return typeof generation === "number" && typeof index === "number" ? { generation, index } : undefined;
}
