/** The DRBD driver against a real kernel. The guest boots once, and each story is a new process in it. */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { bootGuest, drbdArchive, guestObstacle, type Guest } from "../../../testing/guest/guest.ts";
import type { DrbdStory } from "./testing/stories.ts";

const stories: Record<DrbdStory, string> = {
  incomplete: "an incomplete copy counts as whole only after a restore has succeeded, and can be set aside",
  strays: "a resource that the view lacks gives up its port, and keeps its data",
  twoPrimaries: "two nodes are primary only during a live migration, which may lose its link or its source",
};

/** A resource's secret follows from its name, and two peers in one kernel cannot have the same name. */
const withOneSecret = `#!/bin/sh
for word; do shift; case $word in --shared-secret=*) word=--shared-secret=same; esac; set -- "$@" "$word"; done
exec /sbin/drbdsetup "$@"`;

const makeGroups = `tar -xf drbd.tar -C /; mkdir -p /var/lock /var/lib/drbd; modprobe dm_snapshot
for group in a1 a2 a3; do truncate -s 512M /tmp/$group; vgcreate $group $(losetup --find --show /tmp/$group); done`;

describe.skipIf(guestObstacle() !== null)("in a guest with DRBD", { timeout: 660_000 }, () => {
  let folder: string;
  let guest: Guest | undefined;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "aether-guest-"));
    symlinkSync(await drbdArchive(), join(folder, "drbd.tar"));
    writeFileSync(join(folder, "drbdsetup"), withOneSecret, { mode: 0o755 });
    guest = await bootGuest({ folder, programs: [join(import.meta.dirname, "testing/stories.ts")] });
    await guest.run(makeGroups);
  }, 1_800_000);

  afterAll(async () => {
    await guest?.close();
    rmSync(folder, { recursive: true });
  });

  for (const [story, title] of Object.entries(stories))
    it(`${story}: ${title}`, () =>
      guest!.run(`PATH=/payload:$PATH node stories.mjs ${story} >log 2>&1 || { tail -n 60 log; false; }`));
});
