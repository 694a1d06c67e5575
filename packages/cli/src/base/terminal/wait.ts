/** Waiting with an end, and with words for what is being waited for. */
import { humanDuration } from "./table.ts";
import { exit, Failure } from "./failure.ts";
import { printable } from "./printable.ts";
import { reportIfSilent } from "./progress.ts";

export type Probed<A> =
  | { readonly ready: A }
  | {
      readonly waiting: string;
      /** It has come nearer, and the time to wait begins again. */
      readonly advanced?: boolean;
      /** The result in place of a failure, if time is over now. */
      readonly orElse?: A;
    };

export interface Waiting {
  /** What is waited for: "n2 is on duty". */
  readonly what: string;
  readonly withinMs: number;
  /** By default the pause grows with the time waited, from 50 ms to 1 s. */
  readonly everyMs?: number;
  readonly hint?: string;
  /** Replaces the usual failure when time is over. It gets what was seen last. */
  readonly timedOut?: (seen: string) => Failure;
  /** A failure of the probe for which this is true counts as not ready yet. */
  readonly waitsOut?: (failure: Failure) => boolean;
  /** For a command that shows the progress in its own way. */
  readonly inform?: (text: string) => void;
}

/** For `waitsOut`: no member answers, or an election goes on. */
export const isNotReady = ({ code }: Failure): boolean => code === exit.notReady;

/**
 * Probes until it is ready. When time is over: exit code 5, saying what was waited for and what was seen last. If the command shows no
 * progress of its own, a longer wait says the same meanwhile.
 */
export async function waitFor<A>(w: Waiting, probe: () => Promise<Probed<A>>): Promise<A> {
  let line = `waiting until ${w.what}`;
  const endReports = reportIfSilent(() => printable(line));
  const began = performance.now();
  let until = began + w.withinMs;
  try {
    for (;;) {
      const seen = await probe().catch((error: unknown): Probed<A> => {
        if (error instanceof Failure && w.waitsOut?.(error) === true) return { waiting: error.message };
        throw error;
      });
      if ("ready" in seen) return seen.ready;
      line = `waiting until ${w.what}: ${seen.waiting}`;
      w.inform?.(seen.waiting);
      if (seen.advanced === true) until = performance.now() + w.withinMs;
      else if (performance.now() >= until) return seen.orElse ?? giveUp(w, seen.waiting);
      const pauseMs = w.everyMs ?? Math.min(1_000, 50 + (performance.now() - began) / 50);
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  } finally {
    endReports();
  }
}

function giveUp({ what, withinMs, hint = "", timedOut }: Waiting, seen: string): never {
  throw (
    timedOut?.(seen) ?? new Failure(exit.notReady, `not within ${humanDuration(withinMs)}: ${what}; last seen: ${seen}`, hint)
  );
}
