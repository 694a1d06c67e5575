import { expect, it } from "vitest";
import { notInBackup } from "./exclusions.ts";

it("names a part of an application's backup by that backup's id", () => {
  const explain = (tags: [string, string][]) => notInBackup({ id: "b359aec7".repeat(8), tags: new Map(tags) }, "a").message;
  expect([explain([["set", "0000000c"]]), explain([])]).toEqual(["backup 0000000c has no a", "backup b359aec7 has no a"]);
});
