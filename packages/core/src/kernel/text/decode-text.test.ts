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
  ])("is read from %s", (_name, bytes) => {
    expect(decodeText(bytes)).toEqual({ text });
  });

  it.each([
    ["Windows-1252", latin(text), "1:11"],
    ["UTF-8 that goes on in Windows-1252", Buffer.concat([Buffer.from("# Größe\r\n"), latin("aé")]), "2:2"],
    ["UTF-16 LE without a mark", wide("name", true), "1:2"],
    ["UTF-16 BE without a mark", wide("name", false), "1:1"],
    ["UTF-16 that breaks off", wide("\uFEFFa\nb", true).subarray(0, 7), "2:1"],
    ["UTF-32", Uint8Array.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0), "1:1"],
    ["a ZIP archive", latin("PK\u0003\u0004\u0014\0"), "1:6"],
  ])("is refused in %s, with the place and the encoding to use", (_name, bytes, place) => {
    expect(fault(bytes)).toBe(`${place} this file is not text in UTF-8; save it as plain text, in UTF-8`);
  });

  it("has Unix's line ends and no end-of-file sign once its lines are made plain", () => {
    expect(plainLines("a\r\nb\rc\n\u001A\n")).toBe("a\nb\nc\n");
  });
});
