/**
 * Leader election by a Lease, with the rules of client-go. A candidate measures on its own clock how long the Lease has not changed, so
 * clocks need not agree. The holder gives up before another can take over.
 */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { log } from "../base/log.ts";
import { pause } from "../base/pause.ts";
import { hasStatus, type KubeClient } from "./client.ts";
import { leases, type KubeObject, type Ref } from "./objects.ts";

interface LeaseSpec {
  readonly holderIdentity?: string;
  readonly leaseDurationSeconds?: number;
  readonly acquireTime?: string;
  readonly renewTime?: string;
  readonly leaseTransitions?: number;
}
type Lease = KubeObject<LeaseSpec>;

export const leaseSecondsLeast = 15;

/** The API server demands six digits of fraction. */
const microTime = (): string => new Date().toISOString().replace("Z", "000Z");

/**
 * Waits for the Lease, and then runs `lead`, whose signal is aborted when the Lease is lost or `stop` is aborted. After a stop the Lease is
 * given up once `lead` has ended. After a loss this resolves at once, and the process must end: another may be leading.
 */
export async function whileLeading(
  kube: KubeClient,
  { identity, seconds = leaseSecondsLeast, ...ref }: Ref & { readonly identity: string; readonly seconds?: number },
  stop: AbortSignal,
  lead: (signal: AbortSignal) => Promise<void>,
): Promise<"stopped" | "lost"> {
  // The proportions of client-go's defaults: 15, 10 and 2 s.
  const giveUpMs = (seconds * 10_000) / 15;
  const everyMs = (seconds * 2_000) / 15;
  const claim = claimer(kube, ref, identity, seconds);
  let claimedAt: number | undefined;
  while (!stop.aborted && (claimedAt = await claim()) === undefined) await pause(everyMs, stop);
  if (claimedAt === undefined) return "stopped";
  log("info", "lease-acquired", { identity });
  const lost = new AbortController();
  const ended = new AbortController();
  const expire = (since: number) => setTimeout(() => lost.abort(), since + giveUpMs - performance.now());
  let deadline = expire(claimedAt);
  const over = AbortSignal.any([lost.signal, ended.signal]);
  const renewing = (async () => {
    for (await pause(everyMs, over); !over.aborted; await pause(everyMs, over)) {
      const renewedAt = await claim();
      if (renewedAt === undefined) continue;
      clearTimeout(deadline);
      deadline = expire(renewedAt);
    }
  })();
  const losing = new Promise((resolve) => lost.signal.addEventListener("abort", resolve));
  await Promise.race([lead(AbortSignal.any([stop, lost.signal])), losing]).finally(() => ended.abort());
  await Promise.race([renewing, losing]);
  clearTimeout(deadline);
  if (lost.signal.aborted) return "lost";
  await release(kube, ref, identity).catch((error: unknown) => log("warn", "lease-not-released", { error: errorText(error) }));
  return "stopped";
}

/** The function that takes or renews the Lease. It resolves with the time before its write, or undefined if it does not hold the Lease. */
function claimer(kube: KubeClient, ref: Ref, identity: string, durationSeconds: number): () => Promise<number | undefined> {
  let seen = { version: "", at: 0 };
  return async () => {
    try {
      const lease = await kube.get<Lease>(leases, ref);
      const { holderIdentity = "", leaseDurationSeconds = durationSeconds, leaseTransitions = -1 } = lease?.spec ?? {};
      const now = performance.now();
      if (lease !== undefined && lease.metadata.resourceVersion !== seen.version)
        seen = { version: lease.metadata.resourceVersion, at: now };
      const isOwn = holderIdentity === identity;
      if (!isOwn && holderIdentity !== "" && now - seen.at < leaseDurationSeconds * 1_000) return undefined;
      const spec: LeaseSpec = {
        ...(isOwn ? lease?.spec : { acquireTime: microTime(), leaseTransitions: leaseTransitions + 1 }),
        holderIdentity: identity,
        leaseDurationSeconds: durationSeconds,
        renewTime: microTime(),
      };
      await (lease === undefined
        ? kube.create(leases, { metadata: ref, spec })
        : kube.update(leases, { metadata: lease.metadata, spec }));
      return now;
    } catch (error) {
      if (!hasStatus(error, 409)) log("warn", "lease-not-claimed", { error: errorText(error) });
      return undefined;
    }
  };
}

async function release(kube: KubeClient, ref: Ref, identity: string): Promise<void> {
  const lease = await kube.get<Lease>(leases, ref);
  if (lease?.spec.holderIdentity === identity)
    await kube.update(leases, { metadata: lease.metadata, spec: { ...lease.spec, holderIdentity: "" } });
}
