/** Addresses within the page: `#/nodes/n1?at=42`. */
import { viewLines } from "./views.ts";

export interface Place {
  readonly view: string;
  /** Empty for a list. */
  readonly id: string;
  /** The entry after which the world is shown; null for now. */
  readonly at: number | null;
  /** Filters of the view. */
  readonly query: Readonly<Record<string, string>>;
}

export function parsePlace(hash: string): Place {
  const [, view = "", id = "", search = ""] = /^#\/([^/?]*)\/?([^?]*)\??(.*)$/s.exec(hash) ?? [];
  const { at = "", ...query } = Object.fromEntries(new URLSearchParams(search));
  return { view, id: decoded(id), at: /^\d{1,15}$/.test(at) ? Number(at) : null, query };
}

export const formatHash = ({ view, id, at, query }: Place): string =>
  withQuery(`#/${view}${id === "" ? "" : `/${encodeURIComponent(id)}`}`, { ...query, at });

/** Leaves out what is null or undefined. */
export function withQuery(path: string, query: Readonly<Record<string, string | number | null | undefined>>): string {
  const pairs = Object.entries(query).flatMap(([key, value]) =>
    value == null ? [] : [[key, String(value)] as [string, string]],
  );
  return pairs.length === 0 ? path : `${path}${path.includes("?") ? "&" : "?"}${new URLSearchParams(pairs).toString()}`;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

const viewsOfNouns = new Map([...viewLines].flatMap(([view, { nouns = [] }]) => nouns.map((noun) => [noun, view] as const)));

/** Where "noun/id" is shown. What has no view of its own has its entries in the log. */
export function placeOfThing(thing: string): Omit<Place, "at"> {
  const [noun = "", ...rest] = thing.split("/");
  const id = rest.join("/");
  const view = viewsOfNouns.get(noun);
  if (view !== undefined) return { view, id, query: {} };
  if (noun === "placement") return { view: "workloads", id: id.split(".")[0] ?? "", query: {} };
  if (noun === "backup") return { view: "backups", id: "", query: {} };
  if (noun === "app-service") return { view: "applications", id: "", query: { q: id } };
  return { view: "log", id: "", query: noun === "" ? { q: id } : { for: thing } };
}
