/** `npm run deploy-trial`: the long form. It needs haproxy and chromium on the PATH. */
import { chromiumPath, openBrowser } from "./browser.ts";
import { hasHaproxy, Site } from "./site.ts";
import { faultsIn, forms, runTrial } from "./trial.ts";

if (!hasHaproxy || chromiumPath === undefined)
  throw new Error("haproxy and chromium must be on the PATH: see docs/internals/testing.md");

const inform = (text: string) => void process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`);
const site = new Site(100);
const browser = await openBrowser();
const end = () => Promise.all([site.stop(), browser?.close()]);
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => void end().finally(() => process.exit(130)));

try {
  await site.form();
  const outcomes = await runTrial(site, forms.long, browser, inform);
  for (const outcome of outcomes) {
    const { service, exchanges, killed, lost } = outcome;
    inform(
      `${service}: of ${exchanges.length} requests and websockets, ${killed.length} lost to kills, ${lost.length} otherwise`,
    );
    for (const fault of faultsIn(outcome).slice(0, 10)) inform(`  ${fault}`);
  }
  process.exitCode = outcomes.flatMap(faultsIn).length === 0 ? 0 : 1;
  inform(process.exitCode === 0 ? "passed" : "failed");
} finally {
  await end();
}
