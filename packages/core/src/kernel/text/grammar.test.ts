import * as fc from "fast-check";
import { expect, it } from "vitest";
import { durationText } from "../../config/backup-settings.ts";
import { parseBytes, parseCpuMillis, sizeNote, sizeRemedy, unquoted } from "./parse-amount.ts";
import { durationRemedy, parseDurationMs } from "./parse-duration.ts";

const seeded = { seed: 25, numRuns: 1_000 };

it.each(
  Object.entries({
    "1m30s": 90_000,
    "1.5h": 5_400_000,
    ".5s": 500,
    "2h45m0.5s": 9_900_500,
    "1d 6h": 108_000_000,
    " 5 min ": 300_000,
    "2w": 1_209_600_000,
    "1500us": 2,
    "30S": 30_000,
    "0": 0,
    "0h": 0,
  }),
)("the time %j is %i ms", (text, ms) => expect(parseDurationMs(text)).toBe(ms));

it.each(["", "30", "-1s", "1m30", "1M", "1,5h", "1..5s", "s", "1e3s", "5 m s", "1constructor", `${"9".repeat(30)}d`])(
  "%j is no time",
  (text) => expect(parseDurationMs(text)).toBeNaN(),
);

it.each(
  Object.entries({ "512m": 512e6, "512M": 512e6, "512Mi": 2 ** 29, "1.5 GB": 1.5e9, ".5Gi": 2 ** 29, "129e6": 129e6, " 7B": 7 }),
)("the size %j is %i bytes", (text, bytes) => expect(parseBytes(text)).toBe(bytes));

it("only a size in Docker's spelling gets a note", () => {
  expect(["512m", "2gb"].map(sizeNote)).toEqual([
    expect.stringMatching(/488\.28 MiB.*"512MiB"/),
    expect.stringMatching(/1\.86 GiB.*"2GiB"/),
  ]);
  expect(["512M", "512MB", "512mi", "512MiB", 512].flatMap((text) => sizeNote(text) ?? [])).toEqual([]);
});

it("a time is the sum of its parts, and is read back as it is written", async () => {
  const units = Object.entries({ ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 });
  const parts = fc.array(fc.tuple(fc.nat(99_999), fc.constantFrom(...units)), { minLength: 1, maxLength: 5 });
  await fc.assert(
    fc.property(parts, fc.constantFrom("", " "), (all, gap) => {
      const ms = all.reduce((sum, [count, [, unitMs]]) => sum + count * unitMs, 0);
      expect(parseDurationMs(all.map(([count, [unit]]) => `${count}${unit}`).join(gap))).toBe(ms);
      expect(parseDurationMs(durationText(ms))).toBe(ms);
    }),
    seeded,
  );
});

it("any text is refused or gives an amount, and what a remedy proposes is taken", async () => {
  const pieces = fc.constantFrom(..."0 1 15 999 . , - + e E m M s h d g i B Gi µ ٣ : $".split(" "), " ", "\n", "\0");
  await fc.assert(
    fc.property(fc.string({ unit: pieces, maxLength: 5 }), (text) => {
      for (const parse of [parseDurationMs, parseBytes, parseCpuMillis])
        expect(parse(text)).toSatisfy((amount: number) => Number.isNaN(amount) || (amount >= 0 && amount < Infinity));
      expect([text, Number(text)]).toContain(unquoted(text));
      const proposed = (remedy: string | undefined) => /^add its unit.*?"(.*)"/.exec(remedy ?? "")?.[1];
      expect(parseDurationMs(proposed(durationRemedy(text)) ?? "1s")).not.toBeNaN();
      expect(parseBytes(proposed(sizeRemedy(text)) ?? "1B")).not.toBeNaN();
    }),
    seeded,
  );
});
