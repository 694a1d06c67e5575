/** Chooses the moment that every view shows. It moves by entries, because nothing changes between two. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Moments } from "@aether/core/internal/monitoring/overview/shapes";
import { useEffect, useState } from "preact/hooks";
import { call, problemOf } from "../data/api.ts";
import { clockText, parseClock, zoneText } from "../data/clock.ts";
import { adjust } from "../data/navigation.ts";
import { state, update } from "../data/state.ts";
import { useRead } from "../data/use-read.ts";
import { withQuery } from "../text/place.ts";
import { hintText, sentenceCase } from "../text/words.ts";

export function Slider() {
  const at = state.place.at ?? 0;
  const oldest = useRead<Moments>(apiPaths.overview.moments).value?.oldest.index ?? at;
  // Browsers limit how often the address may change, so it follows the slider with a delay.
  const [held, hold] = useState(at);
  useEffect(() => hold(at), [at]);
  useEffect(() => {
    const timer = setTimeout(() => held !== at && adjust({ at: held }), 100);
    return () => clearTimeout(timer);
  }, [held]);
  const moment = state.past === null ? "" : clockText(state.past.now);
  const zone = zoneText(state.past?.now ?? Date.now());
  return (
    <section class="past" aria-label="The past">
      <p>
        <b>The past, read-only.</b> {state.past !== null && `After entry ${state.past.index}`}
      </p>
      <input
        type="range"
        aria-label="Moment"
        aria-valuetext={`entry ${held}${held === state.past?.index ? `, ${moment} ${zone}` : ""}`}
        min={oldest}
        max={state.live!.index}
        value={held}
        onInput={(event) => hold(event.currentTarget.valueAsNumber)}
      />
      <form
        key={moment}
        class="tools"
        onSubmit={(event) => {
          event.preventDefault();
          void goTo(parseClock(event.currentTarget.querySelector("input")!.value));
        }}
      >
        <input type="datetime-local" aria-label={`Time in ${zone}`} step={1} required defaultValue={moment.replace(" ", "T")} />{" "}
        {zone}
        <button>Go</button>
      </form>
    </section>
  );
}

/** To the end of that second. */
async function goTo(time: number): Promise<void> {
  try {
    const { found, newest } = await call<Moments>(withQuery(apiPaths.overview.moments, { time: Math.max(0, time + 999) }));
    adjust({ at: (found ?? newest).index });
  } catch (error) {
    const { message, hint } = problemOf(error);
    update({ notice: { text: `${sentenceCase(message)}.`, hint: hintText(hint), tone: "bad" } });
  }
}
