import { expect, it } from "vitest";
import { renderHistory } from "./history-text.ts";

const dayMs = 86_400_000;
const now = 200 * dayMs;
const member = (name: string, days: number) => ({ name, history: { since: now - days * dayMs, bytes: 2 ** 20 } });

it("names a member that holds far less history than the others", () => {
  expect(renderHistory([member("n1", 91), member("n2", 3), member("n3", 94)], now)).toBe(
    "history reaches back 94d, on n2 3d   1 MiB   kept by count; for a time, set [history] age\n",
  );
});

it("says nothing of members that do not report their history", () => {
  expect(renderHistory([{ name: "n1" }], now)).toBe("");
});
