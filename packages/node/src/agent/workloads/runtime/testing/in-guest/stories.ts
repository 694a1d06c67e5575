/** `node stories.mjs NAME` in the test guest. guest.process.test.ts says what each story shows. */
import { addresses } from "./addresses.ts";
import { bridges } from "./bridges.ts";
import * as containers from "./containers.ts";
import { lvm, zfs } from "./disks.ts";
import * as docker from "./docker.ts";
import * as images from "./images.ts";
import { names } from "./names.ts";
import { processLimits } from "./process-limits.ts";
import { vlans } from "./vlans.ts";

const stories = { ...containers, ...docker, ...images, addresses, bridges, lvm, zfs, names, processLimits, vlans };
export type Story = keyof typeof stories;

// The launcher does not keep a process alive.
setInterval(() => undefined, 60_000);
await stories[process.argv[2] as Story]();
process.exit(0);
