import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { GuardedProxy } from "./guarded-proxy.ts";
import { forever } from "./ports.ts";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { freePort } from "./testing/instance.ts";

it("waits for a proxy that needs a minute to start, as on a slow host", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "entrance-"));
  const builtin = [process.execPath, join(import.meta.dirname, "testing/builtin-main.ts")];
  const proxy = new GuardedProxy(new ProxyFolder(dataDir), ["sh", "-c", 'sleep 1; exec "$@"', "sh", ...builtin]);
  const settings = { address: "127.0.0.1", httpPort: await freePort(), httpsPort: await freePort(), proxy: "builtin" } as const;
  // The agent's clock jumps by a minute while the program sleeps.
  const now = performance.now.bind(performance);
  const clock = vi.spyOn(performance, "now");
  let jumpAt = Infinity;
  clock.mockImplementation(() => {
    if (proxy.running() !== null) jumpAt = Math.min(jumpAt, now() + 200);
    return now() + (now() < jumpAt ? 0 : 60_000);
  });
  onTestFinished(async () => {
    clock.mockRestore();
    await proxy.stop(0);
    rmSync(dataDir, { recursive: true, force: true });
  });

  await proxy.start({ settings, routings: {}, certificates: {}, challenges: {} }, forever);

  expect(await proxy.draining()).toEqual([]);
});
