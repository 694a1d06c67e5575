import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { PageShell } from "../packages/cli/src/testing/page-shell.ts";

it("npm start ends with a link that signs in to the dashboard", async () => {
  const shell = new PageShell();
  onTestFinished(() => shell.dispose());
  const { code, printed } = await shell.run(`node '${join(import.meta.dirname, "start.js")}'`);
  expect(code, printed.join("\n")).toBe(0);
  const link = new URL(printed.at(-1) ?? "");
  expect(await (await fetch(link)).text()).toContain("<script");
  const body = JSON.stringify({ code: new URLSearchParams(link.hash.slice(1)).get("code") });
  const session = await fetch(new URL("/session", link), {
    method: "POST",
    headers: { "content-type": "application/json" },
    body,
  });
  expect(await session.json()).toMatchObject({ role: "operator" });
});
