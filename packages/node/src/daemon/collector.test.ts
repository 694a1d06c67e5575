import { expect, it } from "vitest";
import { followBursts } from "./collector.ts";

it("memory is saved for some quiet seconds after the start and after each burst, and never under load or in a short pause", () => {
  const changes: string[] = [];
  let second = 0;
  const onSecond = followBursts((isSaving) => changes.push(`${second} ${isSaving ? "on" : "off"}`));
  const pass = (seconds: number, share: number): void => {
    for (const end = second + seconds; second < end;) {
      second += 1;
      onSecond(share);
    }
  };
  pass(100, 0.01);
  pass(10, 0.8);
  pass(30, 0.01);
  pass(10, 0.8);
  pass(42, 0.01);
  pass(100, 0.3);
  expect(changes).toEqual(["40 on", "52 off", "190 on", "193 off"]);
});
