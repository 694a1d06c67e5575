/** A container's start by the runtime and by hand. It runs in the emulated test guest: use the ratio, not the times. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bootGuest } from "@aether/node/testing/guest/guest";
import { buildExampleImage } from "@aether/node/testing/image-registry";

const folder = mkdtempSync(join(tmpdir(), "aether-guest-"));
try {
  buildExampleImage(join(folder, "image.tar"));
  const guest = await bootGuest({ folder, programs: [join(import.meta.dirname, "container-start-inside.ts")] });
  console.log(await guest.run("node container-start-inside.mjs"));
  await guest.close();
} finally {
  rmSync(folder, { recursive: true });
}
