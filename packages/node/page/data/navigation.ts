/** The address decides what is shown: the view, its filters and the moment. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Overview } from "@aether/core/internal/monitoring/overview/shapes";
import { merged } from "../text/merge.ts";
import { formatHash, parsePlace, withQuery, type Place } from "../text/place.ts";
import { call, problemOf } from "./api.ts";
import { takeCallback } from "./login.ts";
import { byLink, signIn } from "./session.ts";
import { state, update } from "./state.ts";

let hasBegun = false;
let isReadingPast = false;

export function followAddress(): void {
  const code = /^#code=([^&]*)/.exec(location.hash)?.[1] ?? null;
  // The code stays neither in the address nor in the history.
  if (code !== null) history.replaceState(null, "", "/#/");
  const entrance = code === null ? takeCallback() : byLink(code);
  const place = parsePlace(location.hash);
  update({ place, ...(place.at === null && { past: null, pastProblem: null }) });
  if (entrance !== null || !hasBegun) void signIn(entrance);
  hasBegun = true;
}

/** A link stays in the moment that is shown. */
export const href = (to: Partial<Place>): string => formatHash({ view: "", id: "", query: {}, at: state.place.at, ...to });

/** Changes filters or the moment, without a step in the browser's history. */
export function adjust(change: Partial<Place>): void {
  history.replaceState(null, "", formatHash({ ...state.place, ...change }));
  followAddress();
}

/** Opens another view, with the outcome of the action that leads there. Opening a view ends the notice, so this one follows it. */
export function goTo(to: Partial<Place>, notice: typeof state.notice): void {
  history.pushState(null, "", href(to));
  followAddress();
  setTimeout(() => update({ notice }), 100);
}

/** An empty value removes the filter. */
export function setFilter(key: string, value: string): void {
  const { [key]: _old, ...others } = state.place.query;
  adjust({ query: value === "" ? others : { ...others, [key]: value } });
}

/** One request at a time: moments that the slider passes meanwhile are skipped. */
export async function readPast(): Promise<void> {
  if (isReadingPast) return;
  isReadingPast = true;
  for (let at: number | null = null; state.place.at !== null && state.place.at !== at;) {
    at = state.place.at;
    const change = await call<Overview>(withQuery(apiPaths.overview.get, { at })).then(
      (overview) => ({ past: merged(null, { ...overview, t: "overview" }), pastProblem: null }),
      (error: unknown) => ({ past: null, pastProblem: problemOf(error) }),
    );
    if (state.place.at !== null) update(change);
  }
  isReadingPast = false;
}
