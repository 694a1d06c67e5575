import { expect, it } from "vitest";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { pollRotation, type Rotating } from "./rotate-secret.ts";

function pollPastTimeout(answer: () => Promise<unknown>) {
  const rotating = { call: { duration: () => 0, switched: () => false }, connection: { api: { call: answer } } };
  return pollRotation(rotating as unknown as Rotating, { inform: () => undefined, end: () => undefined });
}

it("following ends if the cluster has no rotation", async () => {
  await expect(pollPastTimeout(async () => ({ rotation: null }))).rejects.toMatchObject({ code: exit.notFound });
});

it("--timeout ends the wait for a running rotation, and for members that do not answer", async () => {
  const rotation = { phase: "reissuing", holders: { first: [], count: 0 } };
  expect(await pollPastTimeout(async () => ({ rotation }))).toEqual(rotation);
  const outage = new Failure(exit.notReady, "no member answers", "");
  await expect(pollPastTimeout(() => Promise.reject(outage))).rejects.toMatchObject({
    code: exit.notReady,
    message: expect.stringContaining("no member answers"),
  });
});
