/** The kernel's WireGuard, in the Debian guest. The other tests get wireguard-go on a computer whose kernel has none. */
import { cpSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it, onTestFinished } from "vitest";
import { bootDockerGuest } from "../../../testing/guest/docker-guest.ts";
import { guestObstacle } from "../../../testing/guest/guest.ts";

const wg = "/usr/bin/wg";

describe.skipIf(guestObstacle() !== null || !existsSync(wg))("the kernel's WireGuard", { timeout: 1_500_000 }, () => {
  it("joins routers behind iptables-legacy, also through a relay node and over IPv6, rotates keys, and leaves nothing", async () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-guest-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    cpSync(wg, join(folder, "wg"));
    const programs = [join(import.meta.dirname, "testing/routed-story.ts"), join(import.meta.dirname, "testing/node-main.ts")];
    // Docker's disk has nft.
    const guest = await bootDockerGuest({ folder, programs });
    onTestFinished(() => guest.close());
    await guest.run(`cp wg /bin; ln -s /proc/self/fd/0 /dev/stdin
      for program in iptables ip6tables; do ln -sf xtables-legacy-multi /sbin/$program; done`);
    process.stdout.write(await guest.run("node routed-story.mjs kernel"));
  });
});
