import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { Connection } from "../../base/context/connection.ts";
import { awaitCaughtUp } from "./start.ts";

/** Waits, with a limit of 1 ms, for a member that is ready after five looks and reads so many bytes between two. */
function start(bytesEach: number, patient: boolean): Promise<number> {
  const home = mkdtempSync(join(tmpdir(), "aether-start-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  let looks = 0;
  const self = { node: "n1", member: 1, address: "127.0.0.1:1" };
  const cluster = { id: "c".repeat(32), name: "large" };
  const answer = () => ({
    ...{ ...self, cluster, term: 1, digest: null, learners: [], usage: { readBytes: looks * bytesEach, residentBytesMax: 0 } },
    ...(looks < 5
      ? { role: "opening", leader: null, applied: 0, commit: 0, voters: [] }
      : { role: "leader", leader: self, applied: 9, commit: 9, voters: [1] }),
  });
  const rows = { nodes: [{ ...self, name: "n1", duty: "on-duty", contact: "reachable", left: false }], instances: [] };
  const api = {
    call: (_method: string, path: string) => Promise.resolve(path === "/v1/member" ? answer() : rows),
    close: () => undefined,
  };
  const connection = { context: { cluster, endpoints: [self.address] }, api, member: () => api } as unknown as Connection;
  return awaitCaughtUp(connection, home, 1, () => void looks++, patient);
}

it("waits beyond its time for a member that is loading", async () => {
  expect(await start(100e6, true)).toBe(9);
});

it("gives up on a member that only answers, and at a time that was asked for", async () => {
  await expect(start(10_000, true)).rejects.toThrow("n1 is loading its data");
  await expect(start(100e6, false)).rejects.toThrow("not within");
});
