import { setTimeout as sleep } from "node:timers/promises";
import * as Effect from "effect/Effect";
import { describe, expect, it } from "vitest";
import type { CloudProvider } from "@aether/cloud/internal/contract/provider";
import type { CallOptions } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { awaitDaemons } from "./provision.ts";

function awaitOne(
  answers: (timeoutMs: number) => boolean,
  list: () => Promise<unknown>,
  withinMs = 10_000,
  report = (_text: string): void => undefined,
): Promise<void> {
  const call = async (_method: string, _path: string, { timeoutMs = 0 }: CallOptions) => {
    if (!answers(timeoutMs)) throw new Failure(exit.notReady, `no answer within ${timeoutMs} ms`, "");
  };
  const connection = { member: () => ({ call, close: () => undefined }) } as unknown as Connection;
  const cloud = { compute: { list: () => Effect.promise(() => list().then(() => [])) } } as unknown as CloudProvider;
  return awaitDaemons(cloud, connection, [{ name: "n1", member: 1, address: "192.0.2.11:7400" }], "slow", withinMs, report);
}

describe("waiting for the daemon of a slow host", () => {
  it("ends although no answer comes within a second", async () => {
    const waiting = awaitOne(
      (timeoutMs) => timeoutMs > 1_100,
      () => sleep(0),
    );
    await expect(waiting).resolves.toBeUndefined();
  }, 20_000);

  it("names the reason for its silence only when it is late", async () => {
    const reports: string[] = [];
    const waiting = awaitOne(
      () => false,
      () => sleep(0),
      2_000,
      (text) => void reports.push(text),
    );
    await expect(waiting).rejects.toThrow("n1 (no answer within");
    expect(reports[0]).toBe("waiting for n1");
  });

  it("does not log in there at each try", async () => {
    let tries = 0;
    let logins = 0;
    await awaitOne(
      () => ++tries > 6,
      () => sleep(200, logins++),
    );
    expect(logins).toBeLessThan(6);
  });
});
