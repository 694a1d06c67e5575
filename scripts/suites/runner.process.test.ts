/** The real runner and the real vitest, on small checkouts of two suites. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { TestRecord } from "./record.ts";
import { isTest, recordPath, root } from "./tree.ts";

/** Three ignored files steer the test: with `broken` it fails, with `editing` it changes the tree, and with `undoing` it undoes that change. */
const secondTest = `import { existsSync, writeFileSync } from "node:fs";
it("works", () => {
  if (existsSync("editing")) writeFileSync("first/source.ts", "edited");
  if (existsSync("undoing")) writeFileSync("first/source.ts", "");
  expect(existsSync("broken")).toBe(false);
});`;
const table = ["first", "second"].map((name) => ({ name, about: "", unit: [name], covers: [name] }));
const checkoutFiles = {
  ".gitignore": "node_modules/\nbroken\nediting\nundoing\n",
  "package.json": '{ "type": "module" }',
  "scripts/vitest/build-first.ts": "export const setup = () => undefined;",
  "vitest.config.ts": 'export default { test: { name: "unit", globals: true } };',
  "scripts/suites/table.ts": `export const suites = ${JSON.stringify(table)};`,
  [recordPath]: JSON.stringify({ allPassedOn: null, passed: {}, seconds: { "first/a.test.ts": 80, "second/b.test.ts": 70 } }),
  "first/source.ts": "",
  "first/a.test.ts": 'it("works", () => expect(1).toBe(1));',
  "second/b.test.ts": secondTest,
};

function makeCheckout() {
  const top = mkdtempSync(join(tmpdir(), "aether-runner-"));
  onTestFinished(() => rmSync(top, { recursive: true }));
  const write = (file: string, text = ""): void => {
    mkdirSync(dirname(join(top, file)), { recursive: true });
    writeFileSync(join(top, file), text);
  };
  for (const folder of ["scripts/suites", "scripts/tools"])
    cpSync(join(root, folder), join(top, folder), { recursive: true, filter: (file) => !isTest(file) });
  for (const [file, text] of Object.entries(checkoutFiles)) write(file, text);
  mkdirSync(join(top, "node_modules"));
  for (const name of ["vitest", "ignore", "@aether"])
    symlinkSync(join(root, "node_modules", name), join(top, "node_modules", name));
  const run = (script: string, words: readonly string[]) => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [`scripts/suites/${script}`, ...words], {
      cwd: top,
      encoding: "utf8",
    });
    const ran = [...stdout.matchAll(/^(?:ok|FAILED) +\d+ s +(\w+):/gm)].map(([, suite]) => suite);
    return { status, ran, output: stdout + stderr };
  };
  return {
    write,
    remove: (file: string) => rmSync(join(top, file)),
    all: (...words: string[]) => run("main.ts", ["all", "--workers", "1", ...words]),
    merge: (...files: string[]) => run("merge.ts", files),
    record: (): TestRecord => JSON.parse(readFileSync(join(top, recordPath), "utf8")),
    results: join(top, "node_modules/.cache/aether-tests/results.json"),
  };
}

it("--resume goes on for the same tree, and for no other", () => {
  const checkout = makeCheckout();
  checkout.write("broken");
  expect(checkout.all()).toMatchObject({ status: 1, ran: ["first", "second"] });
  expect(checkout.record()).toMatchObject({ allPassedOn: null });
  expect(Object.keys(checkout.record().passed)).toEqual(["first"]);

  checkout.remove("broken");
  checkout.write("notes.md", "no suite covers this file");
  expect(checkout.all("--resume")).toMatchObject({ status: 2, ran: [], output: expect.stringContaining("files have changed") });

  checkout.remove("notes.md");
  expect(checkout.all("--resume")).toMatchObject({ status: 0, ran: ["second"] });
  const { allPassedOn, passed } = checkout.record();
  expect(allPassedOn).toMatch(/^[\da-f]{16}$/);
  expect(passed).toMatchObject({ first: { tree: allPassedOn }, second: { tree: allPassedOn } });
  expect(checkout.merge().output).toMatch(/also failed on this tree.*\n {2}second\/b\.test\.ts/);
});

it("a fresh checkout of the same tree goes on from the record", () => {
  const earlier = makeCheckout();
  expect(earlier.all("first")).toMatchObject({ status: 0, ran: ["first"] });
  const fresh = makeCheckout();
  fresh.write(recordPath, JSON.stringify(earlier.record()));
  expect(fresh.all("--resume")).toMatchObject({ status: 0, ran: ["second"] });
  expect(fresh.record().allPassedOn).toBe(earlier.record().passed["first"]?.tree);

  const changed = makeCheckout();
  changed.write(recordPath, JSON.stringify(earlier.record()));
  changed.write("notes.md", "no suite covers this file");
  const rerun = changed.all("--resume");
  expect(rerun.status).toBe(0);
  expect(rerun.ran).toHaveLength(2);
  expect(new Set(rerun.ran)).toEqual(new Set(["first", "second"]));
});

it.for([
  { change: "stays", files: ["editing"] },
  { change: "is undone before the job ends", files: ["editing", "undoing"] },
])("a pass is not recorded when the tree changes under the run, and the change $change", ({ files }) => {
  const checkout = makeCheckout();
  for (const file of files) checkout.write(file);
  expect(checkout.all("second")).toMatchObject({
    status: 1,
    output: expect.stringContaining("the tree changed: first/source.ts"),
  });
  expect(checkout.record().passed).toEqual({});
});

it("shards of two computers are merged, and what is missing or of another tree is named", () => {
  const here = makeCheckout();
  const there = makeCheckout();
  const recordBefore = here.record();
  expect(here.all("--shard", "1/2")).toMatchObject({ status: 0, ran: ["first"] });
  expect(here.record()).toEqual(recordBefore);
  expect(here.all("--shard", "1/2", "--resume")).toMatchObject({ status: 0, ran: [] });
  expect(there.all("--shard", "2/2")).toMatchObject({ status: 0, ran: ["second"] });
  expect(here.merge()).toMatchObject({ status: 1, output: expect.stringContaining("second: second/b.test.ts") });

  here.write("first/source.ts", "changed");
  expect(here.merge(there.results)).toMatchObject({ status: 2, output: expect.stringContaining("is of tree") });
  expect(here.merge()).toMatchObject({ status: 2, output: expect.stringContaining("files have changed") });
  here.write("first/source.ts");
  expect(here.merge(there.results)).toMatchObject({ status: 0, output: expect.stringContaining("every suite has passed") });
  expect(here.record().allPassedOn).toBe(here.record().passed["second"]?.tree);
});

it.for(["0/2", "3/2", "two"])("--shard %s is refused", (shard) => {
  expect(makeCheckout().all("--shard", shard)).toMatchObject({ status: 2, output: expect.stringContaining("--shard takes K/N") });
});
