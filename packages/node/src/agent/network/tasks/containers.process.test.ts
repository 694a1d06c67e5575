/** Containers of both engines on a real router, in one guest. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { bootDockerGuest, startDockerd } from "../../../testing/guest/docker-guest.ts";
import { guestObstacle, type Guest } from "../../../testing/guest/guest.ts";
import { buildExampleImage } from "../../../testing/image-registry.ts";

/** In the root cgroup the service would move all of the guest's processes into a child, which then cannot pass controllers on. */
const startPodmanApi = `mkdir -p /run/podman /sys/fs/cgroup/podman-api
  setsid sh -c 'echo 0 >/sys/fs/cgroup/podman-api/cgroup.procs; exec podman system service --time=0' >/dev/null 2>&1 &
  until [ -S /run/podman/podman.sock ]; do kill -0 $!; sleep 1; done`;

describe.skipIf(guestObstacle() !== null)("in a Debian guest", { timeout: 660_000 }, () => {
  let folder: string;
  let guest: Guest;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "aether-guest-"));
    buildExampleImage(join(folder, "image.tar"));
    guest = await bootDockerGuest({ folder, programs: [join(import.meta.dirname, "testing/stories.ts")] });
  }, 900_000);

  afterAll(async () => {
    await guest?.close();
    rmSync(folder, { recursive: true });
  });

  let dockerd: Promise<void> | undefined;
  const needDockerd = (): Promise<void> => (dockerd ??= startDockerd(guest));

  it.each(["podman", "docker"])("%s: a container with host access reaches its engine and its application", async (engine) => {
    if (engine === "docker") await needDockerd();
    else await guest.run(startPodmanApi);
    await guest.run(`AETHER_CONTAINER_ENGINE=${engine} node stories.mjs hostAccess /var/tmp/${engine}-host`);
  });

  it.each(["podman", "docker"])("%s: a running container is adopted, and reaches one with an interface", async (engine) => {
    if (engine === "docker") await needDockerd();
    await guest.run(`AETHER_CONTAINER_ENGINE=${engine} node stories.mjs containers /var/tmp/${engine}`);
  });
});
