/** The device flow (RFC 8628): the person confirms a code in any browser, while this computer polls through a member. */
import { setTimeout } from "node:timers/promises";
import type { Issued } from "@aether/core/internal/identity/login/protocol";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { tooLate, type Attempt } from "./attempt.ts";

/** RFC 8628, 3.5: each `slow_down` answer lengthens the polling interval by 5 s. */
const slowDownMs = 5_000;

export async function logInByDevice(
  { ask, request, shell, withinMs }: Attempt,
  sleep: (ms: number) => Promise<void> = setTimeout,
): Promise<Issued> {
  const { url, userCode, deviceCode, expiresInMs, intervalMs } = await ask("device", {});
  shell.err(`in a browser on any device, go to\n\n  ${printable(url)}\n\nand confirm the code ${printable(userCode)}\n`);
  let leftMs = Math.min(withinMs, expiresInMs);
  let pauseMs = intervalMs;
  let outage: Failure | null = null;
  while (leftMs > 0) {
    const began = performance.now();
    await sleep(pauseMs);
    try {
      const answer = await ask("certificate", { ...request, proof: { deviceCode } });
      if (!("pending" in answer)) return answer;
      outage = null;
      if (answer.slowDown) pauseMs += slowDownMs;
    } catch (error) {
      if (!(error instanceof Failure && error.code === exit.notReady)) throw error;
      if (outage === null) shell.err(`warning: ${error.message}; trying again\n`);
      outage = error;
      pauseMs += slowDownMs;
    }
    leftMs -= performance.now() - began;
  }
  throw outage ?? tooLate();
}
