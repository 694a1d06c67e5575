/** A whole join: the key is stored, the members are tried in turn, and the identity is stored. */
import { createPublicKey } from "node:crypto";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { AgentFolder } from "../folder.ts";
import { addedAddresses, nameOfHost, type JoinSettings } from "./join-settings.ts";
import { isFinal, joinOnce, type JoinRefusal } from "./join.ts";
import { keyDigest } from "./keys.ts";
import type { AgentIdentity } from "../ports.ts";

const pauseMs = { first: 500, max: 8_000 };

/** The caller must hold the folder's lock. Resolves with the identity, a final refusal, or the last refusal once `signal` has aborted. */
export async function joinCluster(
  folder: AgentFolder,
  settings: JoinSettings,
  signal: AbortSignal,
  onRetry: (refusal: JoinRefusal) => void,
): Promise<AgentIdentity | JoinRefusal> {
  const attempt = await joiner(folder, settings, signal);
  let last: JoinRefusal | undefined;
  for (let round = 0; ; round++) {
    let foreign = 0;
    for (const address of settings.addresses) {
      const result = await attempt(address);
      if (!("reason" in result)) {
        const others = settings.addresses.filter((other) => other !== address);
        const identity = { ...result, addresses: addedAddresses(others, result.addresses) };
        await folder.saveIdentity(identity);
        return identity;
      }
      if (signal.aborted) return last ?? result;
      // A server of another cluster ("foreign") ends the join only if all addresses answer so: one address may have passed to another server.
      if (result.reason === "foreign" ? ++foreign === settings.addresses.length : isFinal(result)) return result;
      if (last?.reason !== "foreign") last = result;
      onRetry(result);
    }
    const pause = (0.5 + Math.random() / 2) * backoffMs(pauseMs.first, round, pauseMs.max);
    await sleep(pause, undefined, { signal }).catch(() => undefined);
  }
}

/** If the host's name is taken it gets a suffix. That comes from the key, so that every repetition asks for the same name. */
async function joiner(folder: AgentFolder, { token, name, observeOnly = false }: JoinSettings, signal: AbortSignal) {
  const { key, isNew } = await folder.keyForJoin();
  const suffixed = nameOfHost(hostname(), `-${keyDigest(createPublicKey(key)).slice(0, 6)}`);
  let mayHaveJoined = !isNew;
  return async (address: string): Promise<AgentIdentity | JoinRefusal> => {
    const result = await joinOnce({ address, token, key, signal, observeOnly, name: name ?? nameOfHost(hostname()) });
    if (name !== undefined || !("reason" in result)) return result;
    if (result.reason !== "conflict" && !(result.reason === "unauthenticated" && mayHaveJoined)) return result;
    mayHaveJoined = true;
    return joinOnce({ address, token, key, signal, observeOnly, name: suffixed });
  };
}
