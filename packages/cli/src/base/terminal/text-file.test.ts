import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "./failure.ts";
import { homePath, readLines, readTextFile, readTextIfThere } from "./text-file.ts";

const file = { what: "the value" };

describe("a file that a person named", () => {
  let folder: string;
  const at = (name: string): string => join(folder, name);
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "aether-text-"));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it("is read in the encoding that it was saved in, with its own line ends unless lines are asked for", async () => {
    writeFileSync(at("a"), Buffer.from("\uFEFFGröße\r\n", "utf16le"));
    expect(await readTextFile(at("a"), file)).toBe("Größe\r\n");
    expect(await readLines(at("a"), file)).toBe("Größe\n");
  });

  it("is refused by its path, its line and what is wrong", async () => {
    writeFileSync(at("old"), Buffer.from("a\né\n", "latin1"));
    mkdirSync(at("folder"));
    writeFileSync(at("long"), "x".repeat(11));
    const why = {
      old: /old:2:1: this file is not text in UTF-8/,
      folder: /it is a folder/,
      long: /longer than 10 bytes/,
      none: /no such file/,
    };
    for (const [name, message] of Object.entries(why)) {
      await expect(readTextFile(at(name), { ...file, bytesMax: 10 })).rejects.toMatchObject({
        code: exit.usage,
        message: expect.stringMatching(message),
      });
    }
    expect(await readTextIfThere(at("none"), file)).toBeNull();
  });

  it.skipIf(process.getuid?.() === 0)("is refused where it may not be read", async () => {
    writeFileSync(at("shut"), "x");
    chmodSync(at("shut"), 0);
    await expect(readTextFile(at("shut"), file)).rejects.toMatchObject({
      message: expect.stringMatching(/cannot read the value .*shut: permission denied/),
    });
  });

  it("is looked for at home where its path begins with ~", () => {
    expect(homePath("~/x.toml")).toBe(join(homedir(), "x.toml"));
    expect(homePath("~")).toBe(homedir());
    expect(homePath("a~/x")).toBe("a~/x");
    expect(() => homePath("~alice/x")).toThrow(/somebody else/);
  });
});
