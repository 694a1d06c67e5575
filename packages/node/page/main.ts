/** The dashboard's page (docs/internals/monitoring.md). */
import { h, render } from "preact";
import { App } from "./app.tsx";
import { chooseUtc } from "./data/clock.ts";
import { followAddress } from "./data/navigation.ts";
import { update } from "./data/state.ts";

const dark = matchMedia("(prefers-color-scheme: dark)");
// A canvas does not follow the style sheet.
dark.addEventListener("change", () => update({ isDark: dark.matches }));
chooseUtc();
addEventListener("hashchange", followAddress);
followAddress();
render(h(App, null), document.querySelector("#page")!);
