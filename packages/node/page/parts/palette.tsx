/** The search for any view, object or action: a combobox in a dialog, as in the WAI-ARIA Authoring Practices. */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { problemOf } from "../data/api.ts";
import { href } from "../data/navigation.ts";
import { mayChange, state, update } from "../data/state.ts";
import { availableViews, isOffered, loadAllViews } from "../data/views.ts";
import { findHits, indexHit, type Hit, type Indexed, type Result } from "../text/search.ts";
import { toneOf } from "../text/tones.ts";
import { viewLines } from "../text/views.ts";
import { counted } from "../text/words.ts";
import { Mark } from "./basics.tsx";

const resultsMax = 30;
const buttonWaitMs = 10_000;

export function Palette({ onClose }: { readonly onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [query, setQuery] = useState("");
  /** Null: the first. It is kept by its key, so that a late answer does not move the choice to another result. */
  const [chosenKey, choose] = useState<string | null>(null);
  const { index, pending, failed } = useIndex();
  const { results, count } = useMemo(() => {
    if (query.trim() === "") return findHits(viewHits().map(indexHit), "", resultsMax);
    const found = findHits(index, query, resultsMax);
    const hit = { kind: "Log", name: `Search the log for ${query}`, to: { view: "log", query: { q: query } } };
    const inLog = isOffered("log") && pending === 0 ? [{ hit, title: hit.name, button: undefined }] : [];
    return { ...found, results: [...found.results, ...inLog] };
  }, [index, query, pending]);
  const chosen = Math.max(
    0,
    results.findIndex((result) => keyOf(result) === chosenKey),
  );
  useLayoutEffect(() => dialog.current!.showModal(), []);
  useLayoutEffect(() => document.querySelector(`#found-${chosen}`)?.scrollIntoView({ block: "nearest" }), [chosen, query]);
  // Not by the event `close`, which comes so late that it would close the next search.
  const close = (): void => (dialog.current!.close(), onClose());
  const open = (result: Result | undefined): void => {
    if (result === undefined) return;
    close();
    goTo(result);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.isComposing || (step === undefined && event.key !== "Enter")) return;
    event.preventDefault();
    if (step === undefined) open(results[chosen]);
    else if (results.length > 0) choose(keyOf(results.at((chosen + step) % results.length)!));
  };
  return (
    <dialog
      ref={dialog}
      class="palette"
      aria-label="Search"
      onCancel={close}
      onClick={({ target }) => target === dialog.current && close()}
    >
      <input
        role="combobox"
        aria-label="Search for an object or an action"
        placeholder="An object or an action, such as: restart web"
        aria-controls="found"
        aria-expanded
        aria-autocomplete="list"
        aria-activedescendant={results.length > 0 ? `found-${chosen}` : undefined}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        maxLength={100}
        onInput={(event) => (setQuery(event.currentTarget.value), choose(null))}
        onKeyDown={onKeyDown}
      />
      <ul id="found" role="listbox" aria-label="Results" tabIndex={-1}>
        {results.map((result, at) => (
          <Option key={at} id={`found-${at}`} result={result} isChosen={at === chosen} onOpen={() => open(result)} />
        ))}
      </ul>
      <p class="more" role="status">
        {pending > 0 ? "Reading…" : `${counted(count, "result")}.`} {count > resultsMax && `These are the best ${resultsMax}. `}
        {failed.length > 0 && `Not searched, for lack of an answer: ${[...new Set(failed)].join(", ")}.`}
      </p>
    </dialog>
  );
}

const keyOf = ({ hit, title }: Result): string => `${hit.kind}/${title}/${hit.detail}`;

interface OptionProps {
  readonly id: string;
  readonly result: Result;
  readonly isChosen: boolean;
  readonly onOpen: () => void;
}

const Option = ({ id, result: { hit, title, button }, isChosen, onOpen }: OptionProps) => (
  <li id={id} role="option" aria-selected={isChosen} onClick={onOpen}>
    <b>{title}</b> <span class="quiet">{hit.detail}</span>{" "}
    {hit.state !== undefined && button === undefined && (
      <span class="status">
        <Mark tone={toneOf(hit.state)} /> {hit.state}
      </span>
    )}{" "}
    <span class="count">{button === undefined ? hit.kind : "Action"}</span>
  </li>
);

const viewHits = (): readonly Hit[] => [
  { kind: "View", name: "Overview", to: {} },
  ...[...viewLines].flatMap(([view, { title, group }]) =>
    group && isOffered(view) ? { kind: "View", name: title, to: { view } } : [],
  ),
];

/** What all views have, as their answers come in. It is of the present, also while the page shows the past. */
function useIndex(): { readonly index: readonly Indexed[]; readonly pending: number; readonly failed: readonly string[] } {
  const [all, setAll] = useState({ index: viewHits().map(indexHit), pending: 1, failed: new Array<string>() });
  const add = (hits: readonly Hit[], failed: readonly string[] = []): void => {
    const index = hits.flatMap((hit) => withActions(hit) ?? []).map(indexHit);
    setAll((old) => ({ index: [...old.index, ...index], pending: old.pending - 1, failed: [...old.failed, ...failed] }));
  };
  useEffect(() => {
    void loadAllViews().then(() => {
      const searching = availableViews().flatMap(([name, { search = [] }]) =>
        isOffered(name) ? [search].flat().map((source) => ({ name, source })) : [],
      );
      setAll((old) => ({ ...old, pending: searching.length }));
      for (const { name, source } of searching)
        Promise.resolve()
          .then(source)
          .then(add, (error: unknown) => add([], problemOf(error).reason === "forbidden" ? [] : [viewLines.get(name)!.title]));
    });
  }, []);
  return all;
}

/** Adds the buttons that other views put on the object's page. Somebody who can change nothing finds no action. */
function withActions(hit: Hit): Hit | null {
  if (!mayChange()) return hit.kind === "Action" ? null : { ...hit, actions: [] };
  const added = availableViews().flatMap(([name, { actionsOn }]) => (actionsOn && isOffered(name) ? actionsOn(hit) : []));
  return added.length === 0 ? hit : { ...hit, actions: [...new Set([...(hit.actions ?? []), ...added])] };
}

/** A button that asks first is pressed. Any other only gets the focus: the search itself changes nothing. */
function goTo({ hit, title, button }: Result): void {
  location.hash = href(hit.to);
  if (button === undefined) return;
  const { view = "", id = "" } = hit.to;
  const started = performance.now();
  const target = location.hash.split("?")[0];
  const timer = setInterval(() => {
    if (location.hash.split("?")[0] !== target) return clearInterval(timer);
    const found = state.place.view === view && state.place.id === id ? findButton(button, hit) : undefined;
    if (found === undefined && performance.now() - started < buttonWaitMs) return;
    clearInterval(timer);
    if (found === undefined) return update({ notice: { text: `${title}: this page does not offer that now.`, tone: "bad" } });
    found.focus();
    if (found.tagName === "A" || found.textContent.trim().endsWith("…")) found.click();
  }, 50);
}

function findButton(label: string, { name, isRow }: Hit): HTMLElement | undefined {
  const rowOf = (button: Element): string | undefined => button.closest("tr")?.querySelector("th")?.textContent.trim();
  const all = [...document.querySelectorAll<HTMLElement>("main :is(button, .tools a)")].filter(
    (button) => button.textContent.trim().replace(/…$/, "") === label.replace(/…$/, ""),
  );
  // Another row's button of the same label would act on another object.
  const own = all.find((button) => rowOf(button) === name);
  if (isRow) return own;
  const outside = all.find((button) => rowOf(button) === undefined);
  // On an object's own page, a row of its name is another object: an application's service can have that name.
  return state.place.id === "" ? (own ?? outside) : (outside ?? own ?? (all.length === 1 ? all[0] : undefined));
}
