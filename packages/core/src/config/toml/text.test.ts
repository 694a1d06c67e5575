import { describe, expect, it } from "vitest";
import { parseTomlText } from "./text.ts";

const read = (text: string): unknown => {
  const parsed = parseTomlText(text);
  return "tree" in parsed ? parsed.tree : `${parsed.fault.line}:${parsed.fault.column} ${parsed.fault.message}`;
};
const name = { cluster: { name: "a" } };

describe("TOML as people save it", () => {
  it.each([
    ["old Mac line ends", '# first\r[cluster]\rname = "a"\r'],
    ["an end-of-file sign of DOS", '[cluster]\r\nname = "a"\r\n\u001A'],
    ["no-break and zero-width spaces between words", '[cluster]\n\u00A0\u00A0name\u00A0=\u202F"a"\u200B\n'],
  ])("is read with %s", (_what, text) => {
    expect(read(text)).toEqual(name);
  });

  it.each([
    ["escaped quotes", `a\u00A0= "${'\\"'.repeat(100_000)}`],
    ["equals signs", `a${"=a".repeat(100_000)}`],
  ])("is refused in the parser's words for a line of 100,000 %s", (_what, text) => {
    expect(read(text)).toMatch(/^1:\d+ not TOML/);
  });

  it("keeps what stands in strings to the letter", () => {
    const text = 'a = "x\u00A0y" # \u00A0\nb = \'\u00A0\'\nc = """\n\u00A0"\u00A0"""\nd\u00A0= "\\"\u00A0"\n';
    expect(read(text)).toEqual({ a: "x\u00A0y", b: "\u00A0", c: '\u00A0"\u00A0', d: '"\u00A0' });
  });

  it("tells places as they are in the file", () => {
    expect(read("\r\n[cluster]\r\nname = “a”\r\n")).toMatch(/^3:\d+ curly quotes/);
  });

  it.each([
    ["name = “a”", "curly quotes"],
    ["name = ‘a’ # it’s", "curly quotes"],
    [String.raw`data_dir = "C:\Users\me"`, "a backslash in double quotes"],
    [String.raw`data_dir = "C:\x"`, "a backslash in double quotes"],
    ['{"cluster": {"name": "a"}}', "this is JSON"],
    [String.raw`{\rtf1 name = "a"}`, "this is an RTF document"],
    ["cluster:\n  name: a", "a colon after the key"],
    ["Here it is:\n```toml\nname = 1\n```", "not TOML"],
    ["name = 1\n```\n", "a Markdown fence"],
    ["```toml\nname = 1\n```\n", "a Markdown fence"],
    ["<<<<<<< HEAD\nsize = 3", "a merge conflict"],
    ["enabled = True", "a truth in other words"],
    ["name = production # the “big” one", "a text without quotes"],
    ['name = "a', "a text that does not end"],
    ['name = \'a # it is "so"', "a text that does not end"],
    ["size = 3 4", "not TOML"],
  ])("is refused by the cause: %s", (text, cause) => {
    expect(read(text)).toContain(` ${cause}`);
  });
});
