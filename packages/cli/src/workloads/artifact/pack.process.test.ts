import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { expect, it, onTestFinished } from "vitest";
import { withPackedFolder } from "./pack.ts";

it("a folder that is packed as a commit has the bytes of a fresh clone's", async () => {
  const top = mkdtempSync(join(tmpdir(), "aether-pack-"));
  onTestFinished(() => rmSync(top, { recursive: true }));
  const upstream = new Upstream(join(top, "work"));
  upstream.commit("one", { "site/lib/app.py": "pass", "site/kept.pyc": "tracked before it was ignored" });
  upstream.commit("two", { ".gitignore": "__pycache__\n*.pyc\n", "site/lib/__pycache__/app.pyc": "x", "site/only/a.pyc": "x" });
  mkdirSync(join(upstream.folder, "site/empty"));
  upstream.git("clone", "-q", ".", join(top, "clone"));
  const pack = (folder: string, asCommit: boolean) =>
    withPackedFolder(join(top, folder, "site"), async (file) => readFileSync(file, "hex"), asCommit);
  expect(await pack("work", true)).toBe(await pack("clone", false));
  expect(await pack("work", false)).not.toBe(await pack("clone", false));
});
