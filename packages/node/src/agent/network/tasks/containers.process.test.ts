/** Containers of both engines on a real router, in one guest. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { bootDockerGuest, startDockerd } from "../../../testing/guest/docker-guest.ts";
import { guestObstacle, type Guest } from "../../../testing/guest/guest.ts";
import { buildExampleImage } from "../../../testing/image-registry.ts";

describe.skipIf(guestObstacle() !== null || process.env["AETHER_TESTS"] === "short")(
  "in a Debian guest",
  { timeout: 660_000 },
  () => {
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

    it.each(["podman", "docker"])("%s: a running container is adopted, and reaches one with an interface", async (engine) => {
      if (engine === "docker") await startDockerd(guest);
      await guest.run(`AETHER_CONTAINER_ENGINE=${engine} node stories.mjs containers /var/tmp/${engine}`);
    });
  },
);
