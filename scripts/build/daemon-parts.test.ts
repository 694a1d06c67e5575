import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { expect, it, onTestFinished } from "vitest";
import { splitDaemon } from "./daemon-parts.ts";

/** Makes a module long enough to be packed, and shows in the daemon's text if it is not. */
const filling = (name: string): string => `globalThis.filling = "${`${name}-is-plain `.repeat(400)}";`;

/** The daemon removes its own file before `start` runs. */
async function buildAndRun(modules: Readonly<Record<string, string>>) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "aether-parts-")));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const entry = join(folder, "daemon.ts");
  writeFileSync(
    entry,
    'import { rmSync } from "node:fs"; rmSync(import.meta.filename); await import("start.ts").then((s) => s.run());',
  );
  for (const [name, text] of Object.entries(modules)) writeFileSync(join(folder, name), text);
  const options = {
    absWorkingDir: folder,
    nodePaths: [folder] as string[],
    bundle: true,
    platform: "node",
    format: "esm",
  } as const;
  const { plugin } = await splitDaemon(entry, ["start.ts"], options);
  const outfile = join(folder, "built.mjs");
  const js = 'const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);';
  await build({ ...options, entryPoints: [entry], outfile, banner: { js }, plugins: [plugin] });
  return { text: readFileSync(outfile, "utf8"), output: execFileSync(process.execPath, [outfile], { encoding: "utf8" }) };
}

it("code that is loaded on demand is packed, shares the daemon's modules, and runs after the daemon's file is gone", async () => {
  const { text, output } = await buildAndRun({
    "seen.ts": "export const seen = [];",
    "start.ts": `import { seen } from "seen.ts"; ${filling("start")}
      export async function run() {
        seen.push("start");
        await (await import("rare.ts")).default();
        await import("rare.ts");
        console.log(seen.join());
      }`,
    "rare.ts": `import { basename } from "node:path"; import { seen } from "seen.ts"; ${filling("rare")}
      seen.push(basename(import.meta.filename));
      export default async () => seen.push((await import("library.cjs")).default.name);`,
    "library.cjs": `${filling("library")} exports.name = require("node:path").basename("/a/library");`,
  });
  expect(output).toBe("start,built.mjs,library\n");
  expect(new Set(text.match(/\w+-is-plain/g))).toEqual(new Set(["start-is-plain"]));
});

const raises = [
  "++count",
  "count++",
  "count += 1",
  "[count] = [1]",
  "({ count } = { count: 1 })",
  "{ for (count of [1]); }",
  "({ a: [count = 1] } = { a: [] })",
];

it.for(raises)("a part sees the present value of a variable after %s in another", async (raise) => {
  const { output } = await buildAndRun({
    "count.ts": `export let count = 0; export const raise = () => ${raise};`,
    "start.ts": `import { raise } from "count.ts";
      export async function run() {
        const [reader, owner] = [await import("reader.ts"), await import("owner.ts")];
        raise();
        owner.rename();
        console.log(reader.read(), owner.name);
      }`,
    "reader.ts": `import { count } from "count.ts"; ${filling("reader")} export const read = () => count;`,
    "owner.ts": `${filling("owner")} export let name = "old"; export function rename() { name = "new"; }`,
  });
  expect(output).toBe("1 new\n");
});
