import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { PageShell } from "./testing/page-shell.ts";

const root = join(import.meta.dirname, "../../..");

it("the README's first screen works as it is written", { timeout: 300_000 }, async () => {
  const screen = /```sh\n(aether cluster status.*?)\n```/s.exec(readFileSync(join(root, "README.md"), "utf8"))?.[1] ?? "";
  const shell = new PageShell();
  shell.runMs = 240_000;
  // With a home of its own, root installs no service.
  const home = 'export AETHER_HOME="$HOME/.aether"';
  onTestFinished(async () => {
    await shell.run(`${home}; aether agent leave --force`);
    await shell.dispose();
  }, 60_000);
  const start = `aether cluster bootstrap --config '${join(root, "fixtures/clusters/start.toml")}'`;
  const answered = screen.replaceAll(/restore HEAD|cluster destroy/g, "$& --yes");
  const { code, printed } = await shell.run(["set -e", home, start, answered].join("\n"));
  expect(code, printed.join("\n")).toBe(0);
  const measured = printed.flatMap((line) => /^(\w+) .*\d ?%/.exec(line)?.[1] ?? []);
  expect(measured.toSorted()).toEqual(["box2", "n1", "n2", "n3"]);
});
