/** The page's one stream. When its member fails, it goes on at the next. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { SessionAnswer } from "@aether/core/internal/identity/dashboard-login/protocol";
import type { OverviewFrame } from "@aether/core/internal/monitoring/overview/shapes";
import { merged } from "../text/merge.ts";
import { withQuery } from "../text/place.ts";
import { endSession, isAtHome, origins, request, turnToNextMember } from "./api.ts";
import { state, update } from "./state.ts";

/** Three heartbeats. */
const silenceMs = 6_000;
/** A member that has no leader for so long may be the one that is cut off. */
const staleMs = 15_000;
const pauseMs = { afterMember: 100, afterAll: 2_000 };

/** Called for each frame with the nouns that have changed, and "verdict" if that has; null when any may have. */
export const frameListeners = new Set<(nouns: readonly string[] | null) => void>();

interface Stream {
  /** Null when the member has refused it, or does not answer. */
  readonly response: Promise<Response | null>;
  readonly end: AbortController;
}

export function openStream(): Stream {
  const end = new AbortController();
  const path = withQuery(apiPaths.overview.stream, { after: state.live?.index });
  return { end, response: request(path, { signal: end.signal }).catch(() => null) };
}

/** Until the session ends, or another takes its place. */
export async function followStream(session: SessionAnswer, first: Stream | null): Promise<void> {
  for (let failures = 0, opened = first; state.session === session; opened = null) {
    await readFrames(session, opened ?? openStream(), () => (failures = 0)).catch(() => undefined);
    if (state.session !== session) return;
    if (document.hidden) {
      await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
      continue;
    }
    // The first failure is the end of a stream that worked.
    const isRoundOver = failures++ % origins().length === 0 && failures > 1;
    if (isRoundOver && Date.now() > session.expires) return endSession("Your session has ended.");
    if (isRoundOver) update({ isOffline: true });
    turnToNextMember();
    await new Promise((resolve) => setTimeout(resolve, isRoundOver ? pauseMs.afterAll : pauseMs.afterMember));
  }
}

async function readFrames(session: SessionAnswer, { response, end }: Stream, onHeard: () => void): Promise<void> {
  let silence = setTimeout(() => end.abort(), silenceMs);
  let rest = "";
  let freshAt = performance.now();
  try {
    const reader = (await response)?.body?.pipeThrough(new TextDecoderStream()).getReader();
    if (reader === undefined) return;
    for (let read = await reader.read(); !read.done && state.session === session; read = await reader.read()) {
      clearTimeout(silence);
      silence = setTimeout(() => end.abort(), silenceMs);
      const lines = (rest + read.value).split("\n");
      rest = lines.pop()!;
      for (const line of lines.filter(Boolean)) {
        const frame = JSON.parse(line) as OverviewFrame;
        const live = merged(state.live, frame);
        update({ live, isOffline: false, ...(isAtHome() && origins().length > 1 && { home: live.status.member }) });
        onHeard();
        const nouns = frame.t === "overview" ? null : [...(frame.nouns ?? []), ...(frame.verdict ? ["verdict"] : [])];
        for (const listener of frameListeners) listener(nouns);
      }
      // A browser has six connections to a member, and tabs that nobody sees would use them up.
      if (document.hidden) return;
      if (state.live?.status.stale !== true) freshAt = performance.now();
      else if (performance.now() - freshAt > staleMs && origins().length > 1) return;
    }
  } finally {
    clearTimeout(silence);
    end.abort();
  }
}
