/** The links to all views, in groups: beside the view on a wide screen, and behind the button Menu on a narrow one. */
import { chooseUtc } from "../data/clock.ts";
import { href } from "../data/navigation.ts";
import { shown, state } from "../data/state.ts";
import { isOffered } from "../data/views.ts";
import { groups, viewLines } from "../text/views.ts";
import { Choice } from "./basics.tsx";

export function Navigation({ isOpen, onLeave }: { readonly isOpen: boolean; readonly onLeave: () => void }) {
  const { alerts } = shown().verdict;
  const firing = alerts.critical + alerts.warning;
  const link = (view: string, title: string) => (
    <a key={view} href={href({ view })} aria-current={view === state.place.view ? "page" : undefined} onClick={onLeave}>
      {title} {view === "alerts" && firing > 0 && <span class="count">{firing}</span>}
    </a>
  );
  return (
    <nav id="views" class={isOpen ? "views open" : "views"} aria-label="Views">
      {link("", "Overview")}
      {groups.map((group) => {
        const lines = [...viewLines].filter(([view, line]) => line.group === group && isOffered(view));
        return (
          lines.length > 0 && (
            <div key={group} role="group" aria-label={group}>
              <p aria-hidden="true">{group}</p>
              {lines.map(([view, { title }]) => link(view, title))}
            </div>
          )
        );
      })}
      <Choice
        label="Time zone"
        options={["Local time", "UTC"]}
        value={state.isUtc ? "UTC" : "Local time"}
        onChoose={(zone) => chooseUtc(zone === "UTC")}
      />
    </nav>
  );
}
