import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { PageShell } from "./testing/page-shell.ts";

const root = join(import.meta.dirname, "../../..");

it("the README's first screen works as it is written", { timeout: 300_000 }, async () => {
  const screen = /```sh\n(aether run .*?)\n```/s.exec(readFileSync(join(root, "README.md"), "utf8"))?.[1] ?? "";
  const shell = new PageShell();
  shell.runMs = 240_000;
  // With a home of its own, root installs no service.
  const home = 'export AETHER_HOME="$HOME/.aether"';
  onTestFinished(async () => {
    await shell.run(`${home}; aether agent leave --force; aether cluster destroy --yes`);
    await shell.dispose();
  }, 60_000);
  const start = `aether cluster bootstrap '${join(root, "fixtures/clusters/start.toml")}'`;
  const fetchUrl = `node -e 'fetch(process.argv[1]).then((answer) => answer.text()).then(console.log)' "$url"`;
  const answered = screen
    .replaceAll(/restore HEAD|cluster destroy/g, "$& --yes")
    .replace(/^aether run (\S+)/, `url=$(aether run $1 | tail -n 1); ${fetchUrl}`);
  const { code, printed } = await shell.run(["set -e", home, start, answered].join("\n"));
  expect(code, printed.join("\n")).toBe(0);
  expect(printed).toContainEqual(expect.stringMatching(/^Hello from hello\.0 on n\d$/));
  const measured = printed.flatMap((line) => /^(\w+) +[█░u].*\d ?%/.exec(line)?.[1] ?? []);
  expect(measured.toSorted()).toEqual(["box2", "n1", "n2", "n3"]);
});
