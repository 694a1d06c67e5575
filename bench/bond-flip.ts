/** `npm run bench -- flip [--rounds N] [--quick]`: for how long a flip interrupts the bond between two emulated hosts. */
import { measureGap, startForFlips } from "@aether/cli/internal/sites/bond-flip/testing/site-flip";
import { EmulatedSite } from "@aether/cli/internal/sites/testing/emulated-site";
import { guestObstacle } from "@aether/node/internal/testing/guest/guest";
import { machineLine } from "./machine.ts";
import { markdown, whole } from "./markdown.ts";
import { parseBench } from "./options.ts";

const parsed = parseBench(process.argv.slice(2), { program: "", results: "", scratch: "" });
if (!parsed.ok) throw new Error(parsed.why);
const obstacle = guestObstacle();
if (obstacle !== null) throw new Error(`this computer cannot run the guests: ${obstacle}`);
console.log(machineLine());
const site = new EmulatedSite();
const rows = [["to", "longest gap between answers, ms"]];
process.once("SIGINT", () => void site.dispose().finally(() => process.exit(130)));
try {
  await startForFlips(site);
  const rounds = Array.from({ length: parsed.request.options.rounds }, (_, at) =>
    at % 2 === 0 ? "balance-rr" : "active-backup",
  );
  for (const to of [...rounds, "802.3ad", "active-backup"] as const) {
    const gapMs = await measureGap(site, to);
    console.error(`flipped to ${to}: ${whole(gapMs)} ms`);
    rows.push([to, whole(gapMs)]);
  }
} finally {
  await site.dispose();
}
console.log(`\nPings are 20 ms apart. The NICs are virtual, and have their link at once:\n\n${markdown(rows)}`);
