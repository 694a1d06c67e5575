import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { admittedJson } from "../testing/admitted-json.ts";
import { canonicalJson, isCanonicalJson, isSameJson } from "./canonical-json.ts";

/** The same value with the keys of its objects turned round. */
function turned(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(turned);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .toReversed()
      .map(([key, field]) => [key, turned(field)]),
  );
}

describe("canonical JSON", () => {
  it("is the same text for the same value, and that value", async () => {
    await fc.assert(
      fc.property(admittedJson, (value) => {
        const text = canonicalJson(value);
        expect(canonicalJson(turned(value))).toBe(text);
        expect(canonicalJson(JSON.parse(text))).toBe(text);
        expect(JSON.stringify(JSON.parse(text))).toBe(JSON.stringify(JSON.parse(canonicalJson(turned(value)))));
      }),
    );
  });

  it("is the same text exactly for values that isSameJson takes for the same", async () => {
    const { value: small } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 2 },
        fc.constantFrom(undefined, null, 0, -0, "0"),
        fc.array(tie("value"), { maxLength: 1 }),
        fc.dictionary(fc.constantFrom("0", "constructor"), tie("value"), { maxKeys: 2 }),
      ),
    }));
    await fc.assert(
      fc.property(small, small, (a, b) => isSameJson(a, b) === (canonicalJson(a ?? null) === canonicalJson(b ?? null))),
      { numRuns: 5_000 },
    );
    await fc.assert(fc.property(admittedJson, (value) => isSameJson(value, turned(value))));
  });

  it("is told from every other text of the same value", async () => {
    const withNumberedKeys = fc.dictionary(fc.constantFrom("", "9", "10", "-", "a", "b"), admittedJson);
    await fc.assert(
      fc.property(withNumberedKeys, (value) => {
        const texts = [canonicalJson(value), `${JSON.stringify(turned(value), null, 2)}\n`, `${JSON.stringify(value)}\n`];
        for (const text of texts) expect(isCanonicalJson(text, JSON.parse(text)), text).toBe(text === texts[0]);
      }),
    );
  });

  it("is laid out to be read and compared line by line", () => {
    expect(canonicalJson({ b: [1, { d: -0 }], a: "ü\n", c: undefined })).toBe(
      '{\n  "a": "ü\\n",\n  "b": [\n    1,\n    {\n      "d": 0\n    }\n  ]\n}\n',
    );
    expect(canonicalJson([undefined])).toBe("[\n  null\n]\n");
  });

  it("refuses what is no JSON", () => {
    for (const value of [Number.NaN, Infinity, () => 1, new Uint8Array(1), 1n])
      expect(() => canonicalJson([{ a: value }]), String(value)).toThrow(TypeError);
  });
});
