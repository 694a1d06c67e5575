/** What the vendors' `Compute` have in common: the checks of labels, waiting for a state, and a create that is safe to repeat. */
import { millis, toMillis } from "effect/Duration";
import { awaitInstance, type StateWait } from "./await-state.ts";
import { bookKeysIn } from "./derivation.ts";
import { asEffect, type CloudFailure, failedAs } from "./failure.ts";
import { labelFault, patchFault } from "./labels.ts";
import type { Compute, Instance, InstanceId, InstanceSpec, InstanceState, LabelPatch, Labels } from "./provider.ts";

interface Parts {
  readonly clock: StateWait["clock"];
  /** The pause between polls, the deadline of one `ensure`, and how long the vendor's reads may lag behind its writes. */
  readonly times: { readonly pollMs: number; readonly ensureMs: number; readonly consistencyMs: number };
}

interface Ensured<Made = Instance> {
  readonly instance: Made;
  readonly created: boolean;
}

/** What each vendor implements. `fault` makes a failure in that provider's name. */
interface VendorCalls<P> {
  readonly fault: StateWait["fault"];
  ensure(parts: P, spec: InstanceSpec, signal: AbortSignal): Promise<Ensured>;
  get(op: string, id: InstanceId, signal: AbortSignal): Promise<Instance>;
  list(parts: P, selector: Labels, signal: AbortSignal): Promise<readonly Instance[]>;
  remove(parts: P, id: InstanceId, signal: AbortSignal): Promise<"deleted" | "absent">;
  power(id: InstanceId, action: Parameters<Compute["power"]>[1], signal: AbortSignal): Promise<void>;
  label(parts: P, id: InstanceId, patch: LabelPatch, signal: AbortSignal): Promise<Instance>;
  /** For a vendor whose reads may not know a new machine yet. */
  awaitState?(parts: P, id: InstanceId, want: readonly InstanceState[], withinMs: number, signal: AbortSignal): Promise<Instance>;
}

export function vendorCompute<P extends Parts>(parts: P, calls: VendorCalls<P>): Compute {
  const { fault } = calls;
  const refuse = (op: string, message: string | null): void => {
    if (message !== null) throw fault({ _tag: "Invalid", op, message });
  };
  return {
    ensure: (spec) => asEffect((signal) => calls.ensure(parts, spec, signal)),
    get: (id) => asEffect((signal) => calls.get("get", id, signal)),
    list: (selector) =>
      asEffect(async (signal) => {
        refuse("list", labelFault(selector));
        return calls.list(parts, selector, signal);
      }),
    delete: (id) => asEffect((signal) => calls.remove(parts, id, signal)),
    power: (id, action) => asEffect((signal) => calls.power(id, action, signal)),
    label: (id, patch) =>
      asEffect(async (signal) => {
        // Callers may not change the labels in which the provider keeps its own records.
        const reserved = bookKeysIn([...Object.keys(patch.set ?? {}), ...(patch.unset ?? [])]);
        refuse(
          `label ${id}`,
          patchFault(patch) ?? (reserved.length > 0 ? `label ${reserved.join(", ")} belongs to the provider` : null),
        );
        return calls.label(parts, id, patch, signal);
      }),
    awaitState: (id, want, within) =>
      asEffect((signal) => {
        const wait = { clock: parts.clock, everyMs: parts.times.pollMs, withinMs: toMillis(within), fault };
        return (
          calls.awaitState?.(parts, id, want, wait.withinMs, signal) ??
          awaitInstance(wait, id, want, signal, () => calls.get("await", id, signal))
        );
      }),
  };
}

interface Creation<Found, Made> {
  readonly op: string;
  readonly fault: StateWait["fault"];
  find(): Promise<Found | null>;
  /** Null if it is being created or deleted, and must be waited for. Throws if it is not the one that was asked for. */
  adopt(found: Found): Promise<Made | null> | Made | null;
  create(): Promise<Made>;
  /** Describes the state for the timeout's message: "n1 is still being deleted". */
  stuck(found: Found | null): string;
}

/** The most creates that one `ensure` sends while their outcome stays unknown. */
const createsMax = 8;

/**
 * Looks first, creates, and when it cannot know whether that made one, waits and looks again. The vendor must refuse a second of the same
 * name. `created` is true also when the answer was lost and the instance was there afterwards.
 */
export async function findOrCreate<Found, Made = Instance>(
  { clock, times }: Parts,
  signal: AbortSignal,
  steps: Creation<Found, Made>,
): Promise<Ensured<Made>> {
  const until = clock.now() + times.ensureMs;
  let lastUnsureFailure: CloudFailure | null = null;
  let wasAnswerLost = false;
  for (let tried = 0; ;) {
    const found = await steps.find();
    const instance = found === null ? null : await steps.adopt(found);
    if (instance !== null) return { instance, created: wasAnswerLost };
    if (clock.now() >= until || tried >= createsMax) {
      const message = `${steps.stuck(found)} after ${times.ensureMs} ms`;
      throw lastUnsureFailure ?? steps.fault({ _tag: "Deadline", waitedFor: millis(times.ensureMs), op: steps.op, message });
    }
    if (found !== null) {
      await clock.sleep(times.pollMs, signal);
      continue;
    }
    tried += 1;
    try {
      return { instance: await steps.create(), created: true };
    } catch (failure) {
      if (!isUnsure(failure)) throw failure;
      lastUnsureFailure = failure;
      wasAnswerLost ||= failure.error._tag === "Transient";
      // Each time longer, and each time at least as long as the vendor's reads may lag.
      await clock.sleep(times.consistencyMs * tried, signal);
    }
  }
}

/** There may be one now: the answer was lost, or the name is taken by one that reads do not show yet. */
const isUnsure = (failure: unknown): failure is CloudFailure =>
  (failedAs(failure, "Transient") && failure.error.maybeApplied) ||
  (failedAs(failure, "Conflict") && failure.error.kind === "exists");
