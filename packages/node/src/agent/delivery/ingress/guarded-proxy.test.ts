/** An entrance whose proxy never answers. `sleep` stands in for it. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import { expect, it, onTestFinished, vi } from "vitest";
import { Entrance } from "./entrance.ts";
import { GuardedProxy } from "./guarded-proxy.ts";
import { forever } from "./ports.ts";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { freePort } from "./testing/instance.ts";

const soon = { timeout: 8_000 };

async function startHungProxy() {
  const dataDir = mkdtempSync(join(tmpdir(), "entrance-"));
  const proxy = new GuardedProxy(new ProxyFolder(dataDir), ["sh", "-c", "exec sleep 60"]);
  const entrance = new Entrance({
    node: "edge",
    clock: { now: () => 0, after: () => () => undefined },
    log: { info: () => undefined, warn: () => undefined },
    address: async () => "127.0.0.1",
    readSecret: async () => "",
    onChange: () => undefined,
    proxy,
  });
  onTestFinished(async () => {
    await proxy.stop(0);
    await entrance.close();
    rmSync(dataDir, { recursive: true, force: true });
  });
  const listener = { address: "127.0.0.1", httpPort: await freePort(), httpsPort: await freePort(), proxy: "builtin" };
  const obey = (closing: boolean): void => {
    const things = { "entrance/edge": { ...defaultSettings, ...listener, closing, opened: 1, lasting: true } };
    const view = { epoch: { generation: 1, index: 1 }, things, refused: [] };
    entrance.obey({ view, carries: true, settled: true, leaseUntil: 0 });
  };
  obey(false);
  await expect.poll(proxy.running, soon).toBe("builtin");
  return { entrance, proxy, obey };
}

it("the agent's shutdown does not wait for a start that hangs", { timeout: 12_000 }, async () => {
  const { entrance, proxy } = await startHungProxy();
  await entrance.close();
  expect(proxy.running()).toBeNull();
});

it("nor does the order to close the entrance", { timeout: 20_000 }, async () => {
  const { entrance, obey } = await startHungProxy();
  obey(true);
  await expect.poll(() => entrance.observe().states["entrance/edge"], soon).toMatchObject({ phase: "closed" });
});

it("an unusable HAProxy is a failure with a remedy, and no other proxy steps in", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "entrance-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }));
  writeFileSync(join(dataDir, "haproxy"), "#!/bin/sh\necho HAProxy version 2.4\n", { mode: 0o755 });
  vi.stubEnv("PATH", dataDir);
  onTestFinished(() => void vi.unstubAllEnvs());
  const proxy = new GuardedProxy(new ProxyFolder(dataDir), ["false"]);
  const table = { settings: { ...defaultSettings, proxy: "haproxy" }, routings: {}, certificates: {}, challenges: {} } as const;
  await expect(proxy.start(table, forever)).rejects.toThrow(/must be 2.6 or later.*; to install it: aether node check/);
});
