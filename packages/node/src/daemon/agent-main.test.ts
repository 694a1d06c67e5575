import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";

it("an agent starts with no library but ws", { timeout: 120_000 }, () => {
  const hook = `import { registerHooks } from "node:module";
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) })`;
  const args = ["--import", `data:text/javascript,${hook}`, join(import.meta.dirname, "agent-main.ts")];
  const loaded = execFileSync(process.execPath, args, { encoding: "utf8" });
  expect(new Set(loaded.match(/(?<=node_modules\/)[^/]+/g))).toEqual(new Set(["ws"]));
});
