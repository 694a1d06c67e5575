import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { expect, it } from "vitest";
import { endLeftovers, markedPath } from "./leftovers.ts";

it("a killed job's detached processes are ended, and those of another job are not", async () => {
  const mark = randomUUID();
  const children = [mark, `${mark}0`].map((one) => spawn("cat", { env: { PATH: markedPath(one) }, detached: true }));
  await Promise.all(children.map((child) => once(child, "spawn")));
  const signals = Promise.all(children.map(async (child) => (await once(child, "exit"))[1] as unknown));
  endLeftovers(mark);
  children[1]?.stdin.end();
  expect(await signals).toEqual(["SIGKILL", null]);
});
