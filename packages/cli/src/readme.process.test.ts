import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ManualPage } from "./testing/manual-page.ts";
import { Bindings, readPage } from "./testing/page.ts";
import { PageShell } from "./testing/page-shell.ts";

const root = join(import.meta.dirname, "../../..");
const read = (page: string): string => readFileSync(join(root, page), "utf8");

it("the README's first screen, and the tour after it, work as they are written", { timeout: 300_000 }, async () => {
  const shell = new PageShell();
  shell.runMs = 240_000;
  // With a home of its own, root installs no service.
  const home = 'export AETHER_HOME="$HOME/.aether"';
  onTestFinished(async () => {
    await shell.run(`${home}; aether agent leave --force; aether cluster destroy --yes --volumes`);
    await shell.dispose();
  }, 60_000);
  const type = async (lines: string): Promise<readonly string[]> => {
    const { code, printed } = await shell.run(["set -e", home, lines].join("\n"));
    expect(code, [lines, ...printed].join("\n")).toBe(0);
    return printed;
  };
  await type(`aether cluster bootstrap '${join(root, "fixtures/clusters/start.toml")}'`);

  const readme = read("README.md");
  const screen = readPage(readme);
  expect(screen.at(-1)?.text).toMatch(/^curl /);
  // Another test may have port 8080.
  let url = "";
  for (const { text, prints } of screen) {
    const printed = await type(text.replace("curl http://127.0.0.1:8080/", `curl -s --noproxy '*' ${url}`));
    url = printed.find((line) => line.startsWith("http://")) ?? url;
    expect(new Bindings(readme).firstMissing(prints ?? [], printed), printed.join("\n")).toBeNull();
  }

  const tour = new ManualPage("start/tour.md");
  const [, removal = ""] = /`(aether app remove .*?)`/.exec(tour.text) ?? [];
  await type(removal);
  const fetchUrl = `node -e 'fetch(process.argv[1]).then((answer) => answer.text()).then(console.log)' "$url"`;
  const answered = tour
    .script("aether run")
    .replace("restore HEAD", "$& --yes")
    .replace(/^aether run (\S+)/, `url=$(aether run $1 | tail -n 1); ${fetchUrl}`);
  const printed = await type(answered);
  expect(printed).toContainEqual(expect.stringMatching(/^Hello from hello\.0 on n\d$/));
  const measured = printed.flatMap((line) => /^(\w+) +[█░u].*\d ?%/.exec(line)?.[1] ?? []);
  expect(measured.toSorted()).toEqual(["box2", "n1", "n2", "n3"]);
});
