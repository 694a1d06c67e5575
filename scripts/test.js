/** The entry of `npm test`, `npm run check` and `npm run test:…`: installs the packages first. */
import { install, run } from "./install.js";

const [mode = "quick", ...rest] = process.argv.slice(2);
const vitest = "node_modules/vitest/vitest.mjs";

install();
if (mode === "tools") run("installing the tools", ["scripts/tools/install.ts"]);
else if (mode === "check") run("the check", ["scripts/check/main.ts", ...rest]);
else if (mode === "watch") run("the tests", [vitest, "watch", "--project", "unit", ...rest]);
else if (mode === "merge") run("merging the results", ["scripts/suites/merge.ts", ...rest]);
else if (mode === "quick" && rest.length > 0) run("the tests", [vitest, "run", ...rest]);
else run("the tests", ["scripts/suites/main.ts", mode, ...rest]);
