/** The log, with search. */
import { zoneText } from "../data/clock.ts";
import { state } from "../data/state.ts";
import type { View } from "../data/views.ts";
import { Heading } from "../parts/basics.tsx";
import { LogPage } from "../parts/events.tsx";
import { Filters, Search } from "../parts/table.tsx";

export const view: View = { List: Log };

function Log() {
  const { query, at } = state.place;
  return (
    <>
      <Heading title="Log" status={<span class="quiet">Newest first; times in {zoneText(Date.now())}</span>}>
        <Filters keys={["for"]} />
        <Search label="Search the log" />
      </Heading>
      <div class="card">
        <LogPage key={JSON.stringify([query, at])} query={{ q: query["q"], for: query["for"] }} />
      </div>
    </>
  );
}
