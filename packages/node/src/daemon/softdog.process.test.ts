/** The node's half of a failover with a watchdog. The leader's wait for the timeout that it reports is in ../fencing/fence/failover.test.ts. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { bootGuest, guestObstacle } from "../testing/guest/guest.ts";

it.skipIf(guestObstacle() !== null)(
  "softdog resets a host whose instance with failover has lost its agent and its deadman",
  { timeout: 900_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-guest-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const guest = await bootGuest({ folder, programs: [join(import.meta.dirname, "testing/deadman-stories.ts")] });
    onTestFinished(() => guest.close());
    await guest.run("modprobe softdog; node deadman-stories.mjs killed auto");
    // The sleep and the watchdog's 15 s run on the same clock.
    await expect(guest.run("sleep 17")).rejects.toThrow("softdog: Initiating system reboot");
  },
);
