/** Asks members for secrets (docs/internals/workloads.md). */
import { on } from "node:events";
import type { Epoch } from "@aether/core/internal/kernel/view";
import { agentSecretsPath, fetchedMax, type FetchedSecret } from "@aether/core/internal/workloads/secret/names";
import { dialStream, makeDial } from "../../link/dial.ts";
import type { AgentIdentity } from "../../ports.ts";

/**
 * Takes `path@version#field`, and gives one answer for each. It never rejects. With `toSeal`, a value in Base64 for each path, the answers are
 * those values as the members store them. Only a restore asks so.
 */
export type FetchSecrets = (references: readonly string[], toSeal?: readonly string[]) => Promise<readonly FetchedSecret[]>;

interface Connected {
  readonly session: { readonly member: string | null };
  readonly access: AgentIdentity;
}

const answerMs = 15_000;
const noMember = "the node reaches no member";

export const isOutage = (answer: FetchedSecret): answer is Extract<FetchedSecret, { fault: string }> =>
  "fault" in answer && answer.isOutage;

/**
 * Asks the member of its session. If that fails quickly it asks one more, which may have the key or reach the store.
 * With `staleSince`, the epoch of the view, it asks all members at once, and one without a quorum may answer.
 */
export function secretFetcher(key: string, agent: () => Connected, staleSince?: () => Epoch): FetchSecrets {
  const dial = makeDial(key);
  const ask = async (
    address: string,
    references: readonly string[],
    toSeal?: readonly string[],
  ): Promise<readonly FetchedSecret[]> => {
    const websocket = await dialStream(dial, address, agent().access, agentSecretsPath);
    try {
      const frames = on(websocket, "message", { signal: AbortSignal.timeout(answerMs), close: ["close"] });
      websocket.resume();
      websocket.send(JSON.stringify({ references, toSeal, staleSince: staleSince?.() }));
      const answers: FetchedSecret[] = [];
      for await (const [frame] of frames)
        if (answers.push(JSON.parse(String(frame)) as FetchedSecret) === references.length) return answers;
    } catch {
      // The error is dropped: a parser's message would quote the frame, which may hold a secret.
    } finally {
      websocket.terminate();
    }
    throw new Error(`member ${address} did not answer`);
  };
  const fetch: FetchSecrets = async (references, toSeal) => {
    const failed = ({ message }: { readonly message: string }) => references.map(() => ({ fault: message, isOutage: true }));
    const { session, access } = agent();
    const began = performance.now();
    if (staleSince !== undefined) {
      const asked = access.addresses.map((address) => ask(address, references, toSeal));
      const whole = asked.map((answers) =>
        answers.then((all) => (all.some(isOutage) ? Promise.reject(new Error("outage")) : all)),
      );
      // If no member has a whole answer, take any answer, so that the fault names a member's reason.
      return Promise.any(whole).catch(() => Promise.any(asked).catch(() => failed({ message: noMember })));
    }
    if (session.member === null) return failed({ message: noMember });
    const first = await ask(session.member, references, toSeal).catch(failed);
    const others = access.addresses.filter((address) => address !== session.member);
    const other = others[Math.floor(Math.random() * others.length)];
    if (other === undefined || !first.some(isOutage) || performance.now() - began > answerMs / 3) return first;
    const second = await ask(other, references, toSeal).catch(failed);
    return second.some(isOutage) ? first : second;
  };
  return async (references, toSeal) => {
    const answers: FetchedSecret[] = [];
    while (answers.length < references.length) {
      const end = answers.length + fetchedMax;
      answers.push(...(await fetch(references.slice(answers.length, end), toSeal?.slice(answers.length, end))));
    }
    return answers;
  };
}
