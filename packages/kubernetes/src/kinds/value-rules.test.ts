import { parseBytes, parseCpuMillis } from "@aether/core/internal/kernel/text/parse-amount";
import { parseDurationMs } from "@aether/core/internal/kernel/text/parse-duration";
import { expect, it } from "vitest";
import { parseAllDocuments } from "yaml";
import { definitionsYaml } from "./definitions.ts";
import { forms } from "./value-rules.ts";

const numbers = ["", "0", "12", "1.5", ".5", "3.", " 7", "1h30", "1d 6", "x"];
const units =
  `b B k Ki KiB MB m M Gi gib Ti P e6 E3 ns us µs μs ms msec s sec secs second Seconds min mins minute minutes h hr hrs hour hours
  d day days w week weeks lots`.split(/\s+/);
const texts = numbers.flatMap((number) =>
  ["", ...units].flatMap((unit) => ["", " ", "\u00A0"].map((gap) => `${number}${gap}${unit}${gap}`)),
);

it.for([
  ["size", parseBytes],
  ["time", parseDurationMs],
  ["cores", parseCpuMillis],
] as const)("admission refuses no %s that Aether reads, and refuses words", ([kind, read]) => {
  const form = new RegExp(`^(${forms[kind].pattern})$`, "iu");
  const readable = texts.filter((text) => Number.isFinite(read(text)));
  expect(readable.length).toBeGreaterThan(10);
  expect(readable.filter((text) => !form.test(text))).toEqual([]);
  expect(["lots", "12 lots", "", "-1"].filter((text) => form.test(text))).toEqual([]);
});

it("only a text has a rule with a pattern, because the server refuses a definition whose rule it cannot compile", () => {
  const types = new Set<unknown>();
  const noteType = (_key: unknown, value: unknown): unknown => {
    const field = value as { type?: string; "x-kubernetes-validations"?: readonly { rule: string }[] } | null;
    if (field?.["x-kubernetes-validations"]?.some(({ rule }) => rule.startsWith("self.matches")) === true) types.add(field.type);
    return value;
  };
  for (const document of parseAllDocuments(definitionsYaml())) document.toJS({ reviver: noteType });
  expect([...types]).toEqual(["string"]);
});
