/** Where an agent reads a system, and how it goes from one member to the next. */
import { setTimeout as sleep } from "node:timers/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { SystemEntry } from "@aether/core/internal/metal/system-artifact/manifest";
import { agentArtifactsPath } from "@aether/core/internal/workloads/artifact/names";
import { requestAtMember, type MemberAccess } from "../../workloads/artifacts/cache.ts";
import { readRefusal, sendRequest } from "../../workloads/artifacts/request.ts";
import { Rounds } from "../../workloads/artifacts/rounds.ts";

export interface SystemSource {
  readonly name: string;
  /** As `UnpackedSystem.read`. `digest` is the artifact's. */
  read(digest: string, entry: SystemEntry, wanted: Uint8Array, signal: AbortSignal): AsyncIterable<Buffer>;
}

/** Called for each round, because members and certificates change. */
export type SystemSources = () => readonly SystemSource[];

/** This machine or the artifact is at fault, so another source is no better. */
export class FinalFault extends Error {}

const invalidStatus = 400;

/** The members, from a random one on. */
export const memberSystemSources =
  (currentAccess: () => MemberAccess): SystemSources =>
  () => {
    const access = currentAccess();
    const sources = access.addresses.map((address) => systemAtMember(address, access));
    return [...sources.splice(Math.floor(Math.random() * sources.length)), ...sources];
  };

const systemAtMember = (address: string, access: MemberAccess): SystemSource => ({
  name: address,
  async *read(digest, entry, wanted, signal) {
    const request = await requestAtMember(address, access, {
      method: "POST",
      path: `${agentArtifactsPath}${digest}/${entry}`,
      signal,
    });
    try {
      const response = await sendRequest(request, wanted);
      if (response.statusCode === invalidStatus) throw new FinalFault((await readRefusal(response)).message);
      if (response.statusCode !== 200) throw await readRefusal(response);
      yield* response as AsyncIterable<Buffer>;
    } finally {
      request.destroy();
    }
  },
});

/** Tries each source, in rounds. A round in which `left()` shrinks counts as progress. Rejects with each source's fault. */
export async function fromAnySource<T>(
  sources: SystemSources,
  signal: AbortSignal,
  attempt: (source: SystemSource) => Promise<T>,
  left = (): number => 0,
): Promise<T> {
  for (const rounds = new Rounds(true); ;) {
    const before = left();
    const faults = new Map<string, unknown>();
    for (const source of sources()) {
      try {
        return await attempt(source);
      } catch (error) {
        if (error instanceof FinalFault || signal.aborted) throw error;
        faults.set(source.name, error);
      }
    }
    const pauseMs = rounds.pauseMs([...faults.values()], left() < before);
    if (pauseMs === null)
      throw new Error(Array.from(faults, ([name, fault]) => `${name}: ${errorText(fault)}`).join("; ") || "no member is known");
    await sleep(pauseMs, undefined, { signal });
  }
}
