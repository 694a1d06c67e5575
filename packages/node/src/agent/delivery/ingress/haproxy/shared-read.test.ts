import { expect, it } from "vitest";
import { sharedRead } from "./shared-read.ts";

it("questions that come together share a reading, and one that comes during it gets the next, also after a failure", async () => {
  const readings = new Array<PromiseWithResolvers<string>>();
  const read = sharedRead(() => {
    const reading = Promise.withResolvers<string>();
    readings.push(reading);
    return reading.promise;
  });
  const early = Promise.allSettled([read(), read()]);
  await expect.poll(() => readings.length).toBe(1);
  const late = Promise.all([read(), read()]);
  readings[0]?.reject(new Error("reloaded"));
  await expect.poll(() => readings.length).toBe(2);
  readings[1]?.resolve("second");

  expect((await early).map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  expect([await late, readings.length]).toEqual([["second", "second"], 2]);
});
