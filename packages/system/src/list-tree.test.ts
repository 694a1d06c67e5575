import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { listTree } from "./list-tree.ts";

it("lists a link to a folder, and nothing that lies there", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-tree-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const top = join(folder, "top");
  mkdirSync(join(top, "deep"), { recursive: true });
  mkdirSync(join(folder, "outside"));
  writeFileSync(join(top, "deep/.own"), "");
  writeFileSync(join(folder, "outside/foreign"), "");
  symlinkSync("../outside", join(top, "link"));
  const paths = (await listTree(top)).map((entry) => relative(top, join(entry.parentPath, entry.name)));
  expect(paths.toSorted()).toEqual(["deep", "deep/.own", "link"]);
});
