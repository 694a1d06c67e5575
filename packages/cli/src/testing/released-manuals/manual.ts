/** The pages and example files of the last release, as fixtures/releases/manual.sh has packed them. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import { afterAll } from "vitest";
import { folderOf, previousFixture } from "../release-fixtures.ts";

/** Returns a folder with the layout of the release's checkout. It is removed after the tests. */
export function unpackManual(): string {
  const folder = mkdtempSync(join(tmpdir(), "aether-manual-"));
  afterAll(() => rmSync(folder, { recursive: true }));
  const input = zstdDecompressSync(readFileSync(join(folderOf(previousFixture), "manual.tar.zst")));
  execFileSync("tar", ["-x", "-C", folder], { input });
  return folder;
}
