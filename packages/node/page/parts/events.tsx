/** Entries of the log as sentences, newest first. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { BriefEntry, Found } from "@aether/core/internal/monitoring/overview/shapes";
import { useState } from "preact/hooks";
import { call } from "../data/api.ts";
import { href } from "../data/navigation.ts";
import { isPast, shown } from "../data/state.ts";
import { useRead, type Read } from "../data/use-read.ts";
import { withQuery } from "../text/place.ts";
import { isRoutine, describeEvent, withoutRepeats, type LogEvent } from "../text/sentences.ts";
import { counted } from "../text/words.ts";
import { Card, Empty, Loaded, Mark, ThingLink, Time } from "./basics.tsx";

/** People are named; what members and agents do is the cluster's own doing. */
const personOf = (actor: string): string | undefined => /^(?:operator|viewer):(.+)/.exec(actor)?.[1];

function EventSentence({ event, entry }: { readonly event: LogEvent; readonly entry: BriefEntry }) {
  const { before, name, after, thing, tone } = describeEvent(event, entry);
  const person = personOf(entry.actor);
  return (
    <>
      <Mark tone={tone} />
      <p>
        {before} {thing !== null && <ThingLink thing={thing}>{name}</ThingLink>} {after}
        {person !== undefined && <span class="quiet"> · {person}</span>}
      </p>
    </>
  );
}

/** The events as sentences, without routine bookkeeping and repeats. `entries` are newest first. */
export function Events({ entries, limit }: { readonly entries: readonly BriefEntry[]; readonly limit: number }) {
  const told = entries
    .flatMap((entry) =>
      (entry.events as LogEvent[]).map((event, at) => ({ entry, event, key: `${entry.index}-${at}` })).toReversed(),
    )
    .filter(({ event }) => !isRoutine(event));
  const lines = withoutRepeats(told).slice(0, limit);
  if (lines.length === 0) return <Empty>Nothing has happened lately.</Empty>;
  return (
    <ol class="lines">
      {lines.map(({ entry, event, key }, at) => (
        <li key={key} class={shown().now - entry.at < 60_000 ? "recent" : undefined}>
          <EventSentence event={event} entry={entry} />
          {entry.omitted > 0 && lines[at - 1]?.entry !== entry && <span class="quiet">and {entry.omitted} more</span>}
          <Time at={entry.at} />
        </li>
      ))}
    </ol>
  );
}

type Query = Readonly<Record<string, string | number | undefined>>;

/** While the page shows the past, a search ends at that moment. */
const searchPath = (query: Query): string =>
  withQuery(apiPaths.overview.search, { before: isPast() ? shown().index + 1 : null, ...query });

const pageEntries = 50;

/**
 * Searches the log, unless `query` is null. A search that finds little reads far back, so an update asks only for the entries since the
 * last.
 */
function useSearch(query: Query | null, nouns: readonly string[] | "all"): Read<Found> {
  const renew = async (last: Found): Promise<Found> => {
    const fresh = await call<Found>(searchPath({ ...query, limit: pageEntries, after: last.index }));
    // The new entries did not fit into one answer, so the old ones cannot be joined to them.
    if (fresh.next !== null) return fresh;
    const entries = [...fresh.entries, ...last.entries];
    const next = entries.length > pageEntries ? entries[pageEntries - 1]!.index : last.next;
    return { ...fresh, index: Math.max(fresh.index, last.index), entries: entries.slice(0, pageEntries), next };
  };
  return useRead(query && searchPath({ ...query, limit: pageEntries }), { nouns, renew });
}

/** The newest events about some things, such as "node/n1". */
export function Timeline({ things }: { readonly things: readonly string[] }) {
  const about = things.join(",");
  const read = useSearch(
    { for: about },
    things.map((thing) => thing.split("/")[0]!),
  );
  return (
    <Card title="Timeline" tools={<a href={href({ view: "log", query: { for: about } })}>All in the log</a>}>
      <Loaded read={read}>{({ entries }) => <Events entries={entries} limit={15} />}</Loaded>
    </Card>
  );
}

/** One page of the log, and on request the next. The first follows the log, and is frozen once an older one is opened, so that no gap opens. */
export function LogPage({ query }: { readonly query: Query }) {
  const [frozen, freeze] = useState<Found | null>(null);
  const read = useSearch(frozen === null ? query : null, "before" in query ? [] : "all");
  /** Below the entries stands the end of the log, the button that opens the next page, or that page. */
  const drawContinuation = (found: Found) => {
    if (found.next === null)
      return (
        <Empty>
          {found.entries.length === 0 ? "Nothing matches" : "Nothing more"}, back to entry {found.first}, the oldest that this
          member holds.
        </Empty>
      );
    if (frozen === null)
      return (
        <p class="more">
          <button onClick={() => freeze(found)}>Search older entries</button> Read back to entry {found.next}.
        </p>
      );
    return <LogPage query={{ ...query, before: found.next }} />;
  };
  return (
    <Loaded read={frozen === null ? read : { value: frozen }}>
      {(found) => (
        <>
          <ol class="lines log">
            {found.entries.map((entry) => (
              <Entry key={entry.index} entry={entry} />
            ))}
          </ol>
          {drawContinuation(found)}
        </>
      )}
    </Loaded>
  );
}

function Entry({ entry }: { readonly entry: BriefEntry }) {
  const { index, at, actor, cause, events, omitted } = entry;
  const [isOpen, setOpen] = useState(false);
  return (
    <li>
      <Time at={at} exact />
      <div>
        {(events as LogEvent[]).map((event, place) => (
          <div key={place} class="said">
            <EventSentence event={event} entry={entry} />
          </div>
        ))}
        {omitted > 0 && <p class="quiet">and {counted(omitted, "more event")}</p>}
        {isOpen && (
          <>
            <pre>{JSON.stringify({ actor, cause, events }, null, 2)}</pre>
            <a href={href({ at: index })}>Show the fleet after this entry</a>
          </>
        )}
      </div>
      <button class="plain" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        <span class="unseen">Details of entry </span>#{index}
      </button>
    </li>
  );
}
