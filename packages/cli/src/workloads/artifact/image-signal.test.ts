import { expect, it } from "vitest";
import { warnOfStopSignal } from "./image-signal.ts";

it.each([
  ["2", {}, 'warning: postgres:17 expects SIGINT at a stop, and would get SIGTERM; write signal = "SIGINT" below [stop]\n'],
  ["SIGINT", { stop: { signal: "SIGTERM" } }, ""],
  ["SIGTERM", {}, ""],
  ["", {}, ""],
] as const)("an image with the STOPSIGNAL %j, and a file with %j", async (stopSignal, file, expected) => {
  let printed = "";
  const err = (text: string): void => void (printed += text);
  await warnOfStopSignal("postgres:17", file, () => Promise.resolve({ stopSignal }), { err });
  expect(printed).toBe(expected);
});
