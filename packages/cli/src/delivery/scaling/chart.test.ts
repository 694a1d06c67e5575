import { expect, it } from "vitest";
import { chart } from "./chart.ts";

const past = Array.from({ length: 120 }, (_, minute) => {
  if (minute < 12) return null;
  return minute >= 60 && minute < 72 ? 6 : 2.5;
});

it("draws two hours, their gaps and the forecast within the terminal's width", () => {
  expect(chart(past, [4], 45)).toEqual([
    "instances needed",
    "   6 │               ███            │",
    "     │               ███            │",
    "     │               ███            │░░░░",
    "     │   ▄▄▄▄▄▄▄▄▄▄▄▄███▄▄▄▄▄▄▄▄▄▄▄▄│░░░░",
    "     │   ███████████████████████████│░░░░",
    "   0 │···███████████████████████████│░░░░",
    "      -2h                          now +15m",
  ]);
  expect(chart([null], [])).toEqual([]);
});
