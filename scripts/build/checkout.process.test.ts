/** What the built commands tell a contributor. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { root } from "../suites/tree.ts";
import { buildRecordPath, readBuildRecord } from "./record.ts";

const runNode = (...args: string[]) => spawnSync(process.execPath, args, { cwd: root, encoding: "utf8" });

it.for([
  ["--enable-source-maps", "packages/cli/bin/aether.js", "version"],
  ["--enable-source-maps", "packages/cli/dist/aetherd.js", "--version"],
])("a stack trace of %s %s names the TypeScript file and line", (args) => {
  const breakOutput = "data:text/javascript,process.stdout.write = () => { console.trace(); process.exit(1); }";
  const { stderr } = runNode("--import", breakOutput, ...args);
  const [, file = "", line] = /at .*?(\/\S+\.ts):(\d+):/.exec(stderr) ?? [];
  expect(file, stderr).toContain(join(root, "packages"));
  expect(readFileSync(file, "utf8").split("\n")[Number(line) - 1]).toMatch(/\.write\(|console\.log\(/);
});

it("the command warns of a bundle that is older than a source, and only in a checkout", () => {
  const rule = "packages/core/src/cluster/setting/decide.ts";
  const record = readBuildRecord();
  expect(record?.sources).toContain(rule);
  expect(record?.sources).toContainEqual(expect.stringMatching(/\.sh$/));

  const copy = mkdtempSync(join(tmpdir(), "aether-checkout-"));
  onTestFinished(() => rmSync(copy, { recursive: true }));
  const files = {
    [rule]: "",
    [relative(root, buildRecordPath)]: JSON.stringify({ ...record, sources: [rule] }),
    "package.json": '{ "type": "module" }',
    "packages/cli/src/aether.ts": "",
    "packages/cli/dist/aether.js": 'console.log("ran");',
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(copy, path)), { recursive: true });
    writeFileSync(join(copy, path), text);
  }
  cpSync(join(root, "packages/cli/bin"), join(copy, "packages/cli/bin"), { recursive: true });
  const aether = () => runNode(join(copy, "packages/cli/bin/aether.js"));
  const warned = { stdout: "ran\n", stderr: `warning: this build is older than ${rule}\nhint: npm run build\n` };
  const quiet = { stdout: "ran\n", stderr: "" };

  expect(aether()).toMatchObject(warned);
  utimesSync(join(copy, rule), 0, 0);
  expect(aether()).toMatchObject(quiet);
  rmSync(join(copy, rule));
  expect(aether()).toMatchObject(warned);
  rmSync(join(copy, "packages/cli/src"), { recursive: true });
  expect(aether()).toMatchObject(quiet);
});
