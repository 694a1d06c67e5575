/** `aether why` follows a failure to what has changed around it, on a real cluster. Every first answer must be right. */
import { randomInt } from "node:crypto";
import { freePort } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import { afterAll, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { dependencyFaults, limitFaults, routeFaults } from "./testing/distant-faults.ts";
import { plantAndAsk, runFirstFiles } from "./testing/planting.ts";
import { Scene } from "./testing/scene.ts";

const scene = new Scene();
afterAll(() => scene.operator.dispose());

it("names causes that lie in healthy things, and blames no innocent release", { timeout: 400_000 }, async () => {
  expectExit(await scene.operator.bootstrap(), exit.done);
  await scene.aether(`ingress open n1 --address 127.${randomInt(1, 255)}.${randomInt(1, 255)}.1 --detach`);
  await scene.setSecret("wiki/users", "ada:a-long-password");
  const faults = [...routeFaults(scene), ...limitFaults(scene), ...dependencyFaults(scene, [await freePort(), await freePort()])];
  await runFirstFiles(scene, faults);

  const results = await plantAndAsk(scene, faults);
  expect.soft(results.filter(({ isHit }) => !isHit)).toEqual([]);
  // The leader has kept a cause in its alert.
  await scene.until("/v1/findings", /"certainty":"proven","chain":[^\]]*the secret wiki\/users changed/, 30_000);
});
