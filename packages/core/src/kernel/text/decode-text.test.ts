import { describe, expect, it } from "vitest";
import { decodeText, plainLines } from "./decode-text.ts";

const text = 'name = "Größe"\r\npath = "/srv/données"\n';
const wide = (what: string, little: boolean): Uint8Array => {
  const bytes = Buffer.from(what, "utf16le");
  return little ? bytes : bytes.swap16();
};
const latin = (what: string): Uint8Array => Buffer.from(what, "latin1");
const fault = (bytes: Uint8Array): string => {
  const decoded = decodeText(bytes);
  if ("text" in decoded) return `read: ${decoded.text}`;
  const { line, column, message, remedy } = decoded.fault;
  return `${line}:${column} ${message}; ${remedy}`;
};

describe("a file that a person wrote", () => {
  it.each([
    ["UTF-8", Buffer.from(text)],
    ["UTF-8 with a byte-order mark", Buffer.from(`\uFEFF${text}`)],
    ["UTF-16 LE with its mark", wide(`\uFEFF${text}`, true)],
    ["UTF-16 BE with its mark", wide(`\uFEFF${text}`, false)],
    ["UTF-16 LE without a mark", wide(text, true)],
    ["UTF-16 BE without a mark", wide(text, false)],
  ])("is read from %s", (_name, bytes) => {
    expect(decodeText(bytes)).toEqual({ text });
  });

  it("is refused by the name of its code page, with the place of the first letter that depends on it", () => {
    expect(fault(latin(text))).toBe("1:11 this file is Windows-1252, as its ö shows; save it as UTF-8");
    expect(fault(Uint8Array.of(...latin("a = 1\nb = "), 0x93, 0x78, 0x94))).toMatch(
      /^2:5 this file is Windows-1252, as its “ shows/,
    );
    expect(fault(Buffer.concat([Buffer.from("# Größe in UTF-8\n"), latin("é")]))).toMatch(/^2:1 this file is Windows-1252/);
  });

  it("is called no more than not UTF-8 where its bytes may be of any alphabet", () => {
    const cyrillic = Uint8Array.of(0xcf, 0xf0, 0xe8, 0xe2, 0xe5, 0xf2);
    expect(fault(cyrillic)).toBe("1:1 this file is not UTF-8; save it as UTF-8");
    expect(fault(Uint8Array.of(0x61, 0x81))).toBe("1:2 this file is not UTF-8; save it as UTF-8");
  });

  it("is named where it is no text", () => {
    expect(fault(Buffer.from("{\\rtf1 name}"))).toBe("1:1 this file is an RTF document; save it as plain text, in UTF-8");
    expect(fault(Buffer.from("PK\u0003\u0004…"))).toMatch(/office document/);
    expect(fault(Buffer.from("\uFEFFab", "utf16le").subarray(0, 5))).toMatch(/UTF-16 and damaged/);
    expect(fault(Uint8Array.of(0x7f, 0x45, 0x4c, 0x46, 0xff, 0, 0, 0, 1, 0, 0))).toMatch(/^1:5 this file is no text/);
  });

  it("has Unix's line ends and no end-of-file sign once its lines are made plain", () => {
    expect(plainLines("a\r\nb\rc\n\u001A\n")).toBe("a\nb\nc\n");
  });
});
