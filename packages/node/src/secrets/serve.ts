/** Gives agents the secrets that they are granted: one question, and one frame for each reference (docs/internals/secrets.md). */
import { agents } from "@aether/core/agent/state";
import { parseSecretReference, type SecretReference } from "@aether/core/config/references";
import type { World } from "@aether/core/kernel/world";
import { secretGrants } from "@aether/core/secret-grants";
import { fetchedMax, type FetchedSecret } from "@aether/core/secret/names";
import { systemClock } from "@aether/raft/driver/system-clock";
import { firstFrame } from "../agent/streams/hop.ts";
import type { Gateway } from "../gateway/gateway.ts";
import { rowRefusal } from "../sessions/admission.ts";
import type { ServeSecrets } from "../sessions/listener.ts";
import type { AgentCertificate } from "../sessions/ports.ts";
import { sharedBarrier } from "../sessions/shared-barrier.ts";
import type { MemberSecrets } from "./service.ts";

export interface ServeParts {
  readonly secrets: Pick<MemberSecrets, "forAgent">;
  readonly store: { readonly world: World };
  readonly gateway: Pick<Gateway, "barrier">;
  readonly clusterId: string;
  readonly clock: () => number;
}

const [questionMs, barrierMs, connectionMs] = [5_000, 3_000, 20_000];
/** Questions under way. */
const [memberMax, agentMax] = [512, 32];

export function secretsForAgents(p: ServeParts): ServeSecrets {
  const answer = answerer(p);
  return (agent, websocket) => {
    const timer = setTimeout(() => websocket.terminate(), connectionMs).unref();
    websocket.on("error", () => websocket.terminate()).once("close", () => clearTimeout(timer));
    const serve = async (): Promise<void> => {
      const references = referencesOf(await firstFrame(websocket, questionMs));
      if (references !== null) for (const one of await answer(agent, references)) websocket.send(JSON.stringify(one));
      websocket.close();
    };
    serve().catch(() => websocket.terminate());
  };
}

/** All that it checks is read after a barrier, so a placement that has ended, or a revocation, counts on every member. */
export function answerer({ secrets, store, gateway, clusterId, clock }: ServeParts) {
  const barrier = sharedBarrier(systemClock, (ms) => gateway.barrier(ms));
  const asking: string[] = [];
  const answer = async (agent: AgentCertificate, references: readonly SecretReference[]): Promise<readonly FetchedSecret[]> => {
    const at = await barrier(barrierMs);
    if (typeof at !== "number") return outage(references, at.message);
    const { world } = store;
    if (agent.clusterId !== clusterId || clock() >= agent.until || rowRefusal(world.get(agents, agent.name)?.row, agent) !== null)
      return outage(references, `the certificate of node ${agent.name} is outdated or revoked`);
    const granted = new Set(secretGrants.flatMap((grant) => grant.pathsFor(world, agent.name)));
    const allowed = references.filter(({ path }) => granted.has(path));
    const values = await secrets.forAgent(allowed);
    // The agent's view is behind, and will tell it to stop.
    const refusal = (path: string) => ({ fault: `nothing on node ${agent.name} names the secret ${path}`, isOutage: true });
    return references.map((reference) => values[allowed.indexOf(reference)] ?? refusal(reference.path));
  };
  return async (agent: AgentCertificate, references: readonly SecretReference[]): Promise<readonly FetchedSecret[]> => {
    if (asking.length >= memberMax || asking.filter((name) => name === agent.name).length >= agentMax)
      return outage(references, "the member is busy");
    asking.push(agent.name);
    return answer(agent, references).finally(() => asking.splice(asking.indexOf(agent.name), 1));
  };
}

const outage = (references: readonly SecretReference[], fault: string) => references.map(() => ({ fault, isOutage: true }));

function referencesOf(question: unknown): readonly SecretReference[] | null {
  const texts = (question as { readonly references?: unknown } | null)?.references;
  if (!Array.isArray(texts) || texts.length > fetchedMax) return null;
  const references = texts.flatMap((text) => (typeof text === "string" ? (parseSecretReference(text) ?? []) : []));
  return references.length === texts.length ? references : null;
}
