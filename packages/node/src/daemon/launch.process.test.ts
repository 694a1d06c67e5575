import { spawnSync } from "node:child_process";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, it, onTestFinished } from "vitest";

const daemon = resolve(import.meta.dirname, "../../dist/aetherd.js");

it("a configuration from a pipe is read once, so its keys are judged", () => {
  const { stderr } = spawnSync("sh", ["-c", `echo '{"misspelt": 1}' | "$0" "$1" --config /dev/stdin`, process.execPath, daemon], {
    encoding: "utf8",
  });
  expect(stderr).toContain('"misspelt" is not known');
});

it.each([
  ["agent", "--data-dir"],
  ["bundle", "stage"],
])("aetherd.js is the program %s without any file beside it", { timeout: 120_000 }, (program, word) => {
  const folder = mkdtempSync(join(tmpdir(), "aether-alone-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  copyFileSync(daemon, join(folder, "aetherd.mjs"));
  const run = spawnSync(process.execPath, ["aetherd.mjs", program, "--help"], { cwd: folder, encoding: "utf8" });
  expect(run).toMatchObject({ status: 0, stderr: "" });
  expect(run.stdout).toContain(word);
});
