import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { formatArgument } from "./base/terminal/command.ts";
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

  it("explains every flag in the command's own words, below the command or where the command refers to", () => {
    const pages = renderReferencePages(commands, groups);
    const readSection = (page: string, isWanted: (title: string) => boolean): string =>
      (pages.get(page) ?? "").split("\n## ").find((section) => isWanted(section.slice(0, section.indexOf("\n")))) ?? "";
    const common = readSection("README.md", (title) => title === "Common flags");
    for (const { path, args, flags } of commands.filter(({ hidden }) => hidden !== true)) {
      const usage = ["aether", ...path, ...args.map(formatArgument)].join(" ");
      const own = readSection(`${path[0]}.md`, (title) => title === usage);
      const shared = readSection(`${path[0]}.md`, (title) => title === "Shared flags");
      for (const { name, about } of flags) {
        const refersTo = (link: string) =>
          own.split("\n").some((line) => line.startsWith(link) && line.includes(`\`--${name}\``));
        const elsewhere = refersTo("[Shared flags]") ? shared : common;
        const text = refersTo("[Shared flags]") || refersTo("[Common flags]") ? elsewhere : own;
        const items = text.split("\n").filter((line) => new RegExp(`^- (\`-\\w\`, )?\`--${name}[ \`]`).test(line));
        expect(items, `${usage} --${name}`).toEqual([expect.stringContaining(about)]);
      }
    }
  });
});
