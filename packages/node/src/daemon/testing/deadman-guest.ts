/** `npm run deadman-guest`: the deadman with podman and the kernel's softdog, in a guest that it may reset. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bootGuest } from "../../testing/guest/guest.ts";
import { buildExampleImage } from "../../testing/image-registry.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-guest-"));
buildExampleImage(join(folder, "image.tar"));
const guest = await bootGuest({ folder, programs: [join(import.meta.dirname, "deadman-stories.ts")] });
const story = async (script: string): Promise<void> => void process.stdout.write(await guest.run(script));
try {
  await story("modprobe softdog; chmod -R a+rX /payload; node deadman-stories.mjs container /dev/watchdog0");
  await story("HOME=/home/user setpriv --reuid=1000 --regid=1000 --clear-groups node deadman-stories.mjs container off");
} finally {
  await guest.close();
  rmSync(folder, { recursive: true });
}
