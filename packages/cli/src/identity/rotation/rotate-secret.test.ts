import { expect, it } from "vitest";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Follow } from "../../base/terminal/progress.ts";
import { pollRotation, type Rotating } from "./rotate-secret.ts";

function pollPastTimeout(answer: () => Promise<unknown>) {
  const rotating = { call: { duration: () => 0 }, connection: { api: { call: answer } } };
  return pollRotation(rotating as unknown as Rotating, {} as Follow);
}

it("following ends if the cluster has no rotation", async () => {
  await expect(pollPastTimeout(async () => ({ rotation: null }))).rejects.toMatchObject({ code: exit.notFound });
});

it("--timeout ends the wait for a running rotation, and for members that do not answer", async () => {
  expect(await pollPastTimeout(async () => ({ rotation: { phase: "reissuing" } }))).toEqual({ phase: "reissuing" });
  const outage = new Failure(exit.notReady, "no member answers", "");
  await expect(pollPastTimeout(() => Promise.reject(outage))).rejects.toBe(outage);
});
