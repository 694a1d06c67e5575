/** Waiting with an end, and with words for what is being waited for. */
import { humanDuration } from "./table.ts";
import { exit, Failure } from "./failure.ts";

/** `advanced`: it has come nearer, and the time to wait begins again. */
export type Probed<A> = { readonly ready: A } | { readonly waiting: string; readonly advanced?: boolean };

export interface Waiting {
  /** What is waited for: "n2 is on duty". */
  readonly what: string;
  readonly withinMs: number;
  readonly everyMs?: number;
  readonly hint?: string;
  /** Replaces the usual failure when time is over. It gets what was seen last. */
  readonly timedOut?: (seen: string) => Failure;
  /** A failure of the probe for which this is true counts as not ready yet. */
  readonly waitsOut?: (failure: Failure) => boolean;
  readonly inform?: (text: string) => void;
}

/** For `waitsOut`: no member answers, or an election goes on. */
export const isNotReady = ({ code }: Failure): boolean => code === exit.notReady;

/** Probes until it is ready. When time is over: exit code 5, saying what was waited for and what was seen last. */
export async function waitFor<A>(w: Waiting, probe: () => Promise<Probed<A>>): Promise<A> {
  let until = performance.now() + w.withinMs;
  for (;;) {
    const seen = await probe().catch((error: unknown): Probed<A> => {
      if (error instanceof Failure && w.waitsOut?.(error) === true) return { waiting: error.message };
      throw error;
    });
    if ("ready" in seen) return seen.ready;
    w.inform?.(seen.waiting);
    if (seen.advanced === true) until = performance.now() + w.withinMs;
    else if (performance.now() >= until) {
      if (w.timedOut !== undefined) throw w.timedOut(seen.waiting);
      throw new Failure(
        exit.notReady,
        `not within ${humanDuration(w.withinMs)}: ${w.what}; last seen: ${seen.waiting}`,
        w.hint ?? "",
      );
    }
    await new Promise((resolve) => setTimeout(resolve, w.everyMs ?? 50));
  }
}
