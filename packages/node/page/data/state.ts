/** All that the page knows outside its components. Every change draws the page again. */
import type { SessionAnswer } from "@aether/core/internal/identity/dashboard-login/protocol";
import { pathPattern } from "@aether/core/internal/kernel/route";
import type { Overview } from "@aether/core/internal/monitoring/overview/shapes";
import { parsePlace, type Place } from "../text/place.ts";

/** As the API refuses. */
export interface Problem {
  readonly reason: string;
  readonly message: string;
  readonly hint: string;
}

interface State {
  readonly place: Place;
  readonly session: SessionAnswer | null;
  /** Why there is no session; null while the page asks. */
  readonly signedOut: string | null;
  /** What the stream has said, and keeps current. */
  readonly live: Overview | null;
  /** No member answered when each was last tried. */
  readonly isOffline: boolean;
  /** The member at the page's own address; null behind a forwarder, which outlives members. */
  readonly home: string | null;
  /** The page can be loaded again while that member is dead. */
  readonly survivesReload: boolean;
  /** The overview at `place.at`, or at the moment before that while it is read. */
  readonly past: Overview | null;
  readonly pastProblem: Problem | null;
  /** The outcome of the last action, or that it takes long. */
  readonly notice: {
    readonly text: string;
    readonly hint?: string;
    readonly command?: string;
    readonly tone: "good" | "busy" | "warn" | "bad";
  } | null;
  readonly isDark: boolean | null;
  /** Times are shown in UTC, and not in the browser's zone. */
  readonly isUtc: boolean;
  /** How many views' files have arrived. */
  readonly viewsLoaded: number;
}

export let state: State = {
  place: parsePlace(""),
  session: null,
  signedOut: null,
  live: null,
  isOffline: false,
  home: null,
  survivesReload: false,
  past: null,
  pastProblem: null,
  notice: null,
  isDark: null,
  isUtc: false,
  viewsLoaded: 0,
};

export const stateListeners = new Set<() => void>();

export function update(change: Partial<State>): void {
  state = { ...state, ...change };
  for (const listener of stateListeners) listener();
}

export const isPast = (): boolean => state.place.at !== null;

/** The moment that is shown. Views are drawn only once there is one. */
export const shown = (): Overview => (isPast() ? state.past : null) ?? state.live!;

const patterns = new WeakMap<SessionAnswer, readonly RegExp[]>();

/** Whether the member lets this session call a path, which may have a query. It only keeps the page from offering what would be refused. */
export function may(path: string, method = "GET"): boolean {
  const { session } = state;
  if (session === null) return false;
  if (!patterns.has(session)) patterns.set(session, session.routes.map(pathPattern));
  const line = `${method} ${path.split("?")[0]}`;
  return patterns.get(session)!.some((pattern) => pattern.test(line));
}

/** False where a write would be refused: for a viewer, in the past, without a quorum, or on a path that the session may not call. */
export const mayChange = (path?: string, method = "POST"): boolean =>
  state.session?.role === "operator" &&
  !isPast() &&
  !state.isOffline &&
  state.live?.status.stale === false &&
  (path === undefined || may(path, method));
