/**
 * Tests lines against a user's pattern. A regular expression can take years for one line, and nothing interrupts it within a thread. So it
 * runs in a thread of its own, which is ended when one batch takes too long.
 */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { isPlainText, searchedForms } from "@aether/core/internal/workloads/logs/search";

/** A batch has about 64 KiB, for which a usual pattern needs less than a millisecond. */
const batchMsMax = 3_000;
const threadsMax = 8;
const threadSource = embed(import.meta.url, "./matcher.program.ts");

let threads = 0;

export interface Matcher {
  /** One call at a time. */
  filter<Line extends { readonly text: string }>(lines: readonly Line[]): Promise<readonly Line[]>;
  close(): Promise<void>;
}

export async function openMatcher(pattern: string | undefined, ignoresCase: boolean): Promise<Matcher> {
  if (pattern !== undefined && !isPlainText(pattern)) return openThread(pattern, ignoresCase ? "i" : "");
  const fold = (text: string): string => (ignoresCase ? text.toLowerCase() : text);
  const wanted = fold(pattern ?? "");
  const matches = (text: string): boolean => wanted === "" || searchedForms(text).some((form) => fold(form).includes(wanted));
  return { filter: async (lines) => lines.filter(({ text }) => matches(text)), close: async () => undefined };
}

async function openThread(pattern: string, flags: string): Promise<Matcher> {
  if (threads >= threadsMax)
    throw new Error(`its node runs ${threadsMax} searches with a regular expression; end one, or search for plain text`);
  const thread = new Worker(threadSource, { eval: true, execArgv: [], workerData: { pattern, flags } });
  threads++;
  thread.once("exit", () => threads--).on("error", () => undefined);
  await once(thread, "message");
  return {
    async filter(lines) {
      // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
      thread.postMessage(lines.map(({ text }) => searchedForms(text)));
      const late = AbortSignal.timeout(batchMsMax);
      const [matches] = (await once(thread, "message", { signal: late }).catch((error: unknown) => {
        throw late.aborted ? new Error("the pattern takes too long; leave out nested repetitions such as (a+)+") : error;
      })) as [readonly boolean[]];
      return lines.filter((_, at) => matches[at]);
    },
    close: async () => void (await thread.terminate()),
  };
}
