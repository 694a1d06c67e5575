/** Lists: a table that grows by pages, and the field that filters it. */
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { setFilter } from "../data/navigation.ts";
import { state } from "../data/state.ts";
import { numberText } from "../text/words.ts";
import { Empty } from "./basics.tsx";

interface TableProps<R> {
  readonly label: string;
  readonly rows: readonly R[];
  /** By title. The first names the row. A column that is empty in every row is left out. The title "Actions" is for screen readers only. */
  readonly columns: Readonly<Record<string, (row: R) => ComponentChildren>>;
  readonly empty?: ComponentChildren;
  /** Keeps focus in its row when the order changes. */
  readonly keyOf?: (row: R) => string;
  readonly pageRows?: number;
}

export function Table<R>({ label, rows, columns, empty, keyOf, pageRows = 50 }: TableProps<R>) {
  const [limit, setLimit] = useState(pageRows);
  const box = useRef<HTMLDivElement>(null);
  const slots = useRef<ReadonlyMap<string, object>>(new Map());
  if (rows.length === 0) return <>{empty ?? <Empty>Nothing matches.</Empty>}</>;
  const page = rows.slice(0, limit);
  const keys = page.map((row, at) => keyOf?.(row) ?? String(at));
  // Slots are not reused while the focus is in the table, where it could pass to another row unnoticed.
  slots.current = assignSlots(keys, slots.current, box.current?.contains(document.activeElement) !== true);
  const filled = Object.entries(columns)
    .map(([title, cell]) => ({ title, cells: page.map((row) => cell(row)) }))
    .filter(({ cells }) => cells.some((cell) => cell != null && cell !== "" && cell !== false));
  return (
    <div ref={box} class="table" role="group" aria-label={label} tabIndex={0}>
      <table class={filled.length > 3 ? "stacked" : undefined}>
        <thead>
          <tr>
            {filled.map(({ title }) => (
              <th key={title} scope="col">
                {title === "Actions" ? <span class="unseen">{title}</span> : title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {keys.map((key, at) => (
            <tr key={slots.current.get(key)}>
              {filled.map(({ title, cells }, column) =>
                column === 0 ? (
                  <th scope="row">{cells[at]}</th>
                ) : (
                  <td key={title} data-title={title}>
                    {cells[at]}
                  </td>
                ),
              )}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > limit && (
        <p class="more">
          <button onClick={() => setLimit(limit + pageRows)}>Show more</button> {limit} of {numberText(rows.length)}
        </p>
      )}
    </div>
  );
}

/**
 * Gives each row a slot: an object that is its key for Preact, so that the row keeps its elements. With `reuses`, a new row takes over the
 * slot of one that has left, which is cheaper than making elements.
 */
function assignSlots(keys: readonly string[], before: ReadonlyMap<string, object>, reuses: boolean): ReadonlyMap<string, object> {
  const staying = new Set(keys);
  const free = reuses ? [...before].filter(([key]) => !staying.has(key)) : [];
  return new Map(keys.map((key) => [key, before.get(key) ?? free.shift()?.[1] ?? {}]));
}

/** The filter `q` of the address. It is set when typing rests. */
export function Search({ label }: { readonly label: string }) {
  const applied = state.place.query["q"] ?? "";
  const [typed, setTyped] = useState(applied);
  // A layout effect, because one after the next frame would wipe what has been typed meanwhile.
  useLayoutEffect(() => setTyped(applied), [applied]);
  useEffect(() => {
    const timer = setTimeout(() => typed !== applied && setFilter("q", typed), 200);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      maxLength={100}
      value={typed}
      onInput={(event) => setTyped(event.currentTarget.value)}
    />
  );
}

/** The rows whose texts hold every word of the filter `q`, in any letter case. */
export function matching<R>(rows: readonly R[], textsOf: (row: R) => readonly unknown[]): readonly R[] {
  const words = state.place.query["q"]?.toLowerCase().match(/\S+/g);
  if (words == null) return rows;
  return rows.filter((row) => {
    const text = textsOf(row).join(" ").toLowerCase();
    return words.every((word) => text.includes(word));
  });
}

/** Filters that a link has set, each with a button that lifts it. */
export const Filters = ({ keys }: { readonly keys: readonly string[] }) => (
  <>
    {keys
      .filter((key) => key in state.place.query)
      .map((key) => (
        <button key={key} title="Remove this filter" onClick={() => setFilter(key, "")}>
          {key}: {state.place.query[key] || "none"} <span aria-hidden="true">×</span>
          <span class="unseen">(remove this filter)</span>
        </button>
      ))}
  </>
);
