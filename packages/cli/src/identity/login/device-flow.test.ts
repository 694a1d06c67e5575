import { expect, it } from "vitest";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { logInByDevice } from "./device-flow.ts";
import type { Ask } from "./members.ts";

it("the device flow slows down when told to, outlasts an outage, and ends with a refusal", async () => {
  const answers = [
    { url: "https://id.example.org", userCode: "A", deviceCode: "d", expiresInMs: 600_000, intervalMs: 1_000 },
    { pending: true, slowDown: false },
    { pending: true, slowDown: true },
    new Failure(exit.notReady, "no leader", ""),
    new Failure(exit.failed, "access_denied", ""),
  ];
  const ask = (async () => {
    const answer = answers.shift();
    if (answer instanceof Failure) throw answer;
    return answer;
  }) as Ask;
  const pauses: number[] = [];
  const attempt = { ask, request: { publicKey: "" }, shell: { err: () => undefined, env: {} }, withinMs: 600_000 };
  await expect(logInByDevice(attempt, async (ms) => void pauses.push(ms))).rejects.toThrow("access_denied");
  expect(pauses).toEqual([1_000, 1_000, 6_000, 11_000]);
});
