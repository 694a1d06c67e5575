/** The DRBD driver against a real kernel. A guest boots once for each version of DRBD, and each story is a new process in it. */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { bootGuest, drbdArchive, guestObstacle, type Guest } from "../../../testing/guest/guest.ts";
import type { DrbdStory } from "./testing/stories.ts";

const stories: Record<DrbdStory, string> = {
  incomplete: "an incomplete copy counts as whole only after a restore has succeeded, and can be set aside",
  strays: "a resource that the view lacks gives up its port, and keeps its data",
  undo: "the data that a restore replaces is kept, comes back, and is removed",
  secondaries: "a secondary is cut off, diverges, changes its address, is removed and comes back, under a writer",
  failover: "after an upgrade that yields to the writer, a primary is cut off, and replaced after its fence without a lost write",
  twoPrimaries: "two nodes are primary only during a live migration, which may lose its link or its source",
};

/**
 * Makes up for the nodes' sharing one kernel. A resource's secret follows from its name, and two peers cannot have the same name.
 * DRBD 9 lets only one resource dial an address and port, so each pair of nodes gets a port of its own.
 */
const inOneKernel = String.raw`#!/bin/sh
for word; do shift; case $word in --shared-secret=*) word=--shared-secret=same; esac; set -- "$@" "$word"; done
case "$1 $2 $4" in
*-path*:17000)
  own=${"${4%:*}"} peer=${"${5%:*}"}; port=$((18000 + ${"${own##*.} + ${peer##*.}"}))
  exec /sbin/drbdsetup $1 $2 $3 $own:$port $peer:$port;;
"events2 --now"*) [ -d /sys/module/drbd_transport_tcp ] && /sbin/drbdsetup "$@" | sed 's/:180[0-9][0-9] /:17000 /g' && exit
esac
exec /sbin/drbdsetup "$@"`;

const makeGroups = `tar -xf drbd.tar -C /; mkdir -p /var/lock /var/lib/drbd; modprobe dm_snapshot
for group in a1 a2 a3; do truncate -s 512M /tmp/$group; vgcreate $group $(losetup --find --show /tmp/$group); done`;

/** A folder with LINBIT's modules for the guest's kernel. Debian has no package of them. */
const drbd9 = process.env["AETHER_TEST_DRBD9"];
const loadDrbd9 = `modprobe -a lru_cache libcrc32c; cd drbd9
for module in handshake drbd drbd_transport_tcp; do [ ! -f $module.ko ] || insmod $module.ko; done; grep 'version: 9' /proc/drbd`;

for (const [version, modules] of [["8.4", null] as const, ["9 (AETHER_TEST_DRBD9)", drbd9] as const])
  describe.skipIf(guestObstacle() !== null || modules === undefined)(
    `in a guest with DRBD ${version}`,
    { timeout: 660_000 },
    () => {
      let folder: string;
      let guest: Guest | undefined;

      beforeAll(async () => {
        folder = mkdtempSync(join(tmpdir(), "aether-guest-"));
        symlinkSync(await drbdArchive(), join(folder, "drbd.tar"));
        if (modules) symlinkSync(resolve(modules), join(folder, "drbd9"));
        writeFileSync(join(folder, "drbdsetup"), inOneKernel, { mode: 0o755 });
        guest = await bootGuest({ folder, programs: [join(import.meta.dirname, "testing/stories.ts")] });
        await guest.run(makeGroups);
        if (modules) await guest.run(loadDrbd9);
      }, 1_800_000);

      afterAll(async () => {
        await guest?.close();
        rmSync(folder, { recursive: true });
      });

      const tell = "tail -n 60 log; dmesg | tail -n 120; drbdsetup events2 --now --statistics";
      for (const [story, title] of Object.entries(stories))
        it(`${story}: ${title}`, () =>
          guest!.run(`PATH=/payload:$PATH timeout 580 node stories.mjs ${story} >log 2>&1 || { ${tell}; false; }`));
    },
  );
