import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { commands, groups } from "./commands.ts";
import { renderReferencePages } from "./reference.ts";

const folder = join(import.meta.dirname, "../../../docs/reference/cli");

describe("docs/reference/cli", () => {
  it("is what the command table says", () => {
    const pages = renderReferencePages(commands, groups);
    if (process.env["AETHER_WRITE_DOCS"] === "1") {
      rmSync(folder, { recursive: true, force: true });
      mkdirSync(folder, { recursive: true });
      for (const [name, text] of pages) writeFileSync(join(folder, name), text);
    }
    expect(new Map(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]))).toEqual(pages);
  });
});
