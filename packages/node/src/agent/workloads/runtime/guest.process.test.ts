/** The runtimes on a kernel of their own. Each story is a new process, like an agent after a restart, and builds on those before it. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { bootDockerGuest, startSystemd } from "../../../testing/guest/docker-guest.ts";
import { bootGuest, guestObstacle, type Guest } from "../../../testing/guest/guest.ts";
import {
  buildExampleImage,
  hasRegistry,
  pushArchive,
  startRegistry,
  withPassword,
  type ImageRegistry,
} from "../../../testing/image-registry.ts";
import type { Story } from "./testing/in-guest/stories.ts";

const engines = ["podman", "docker"] as const;

/** The deadman's stories are a program of their own. */
const ofDeadman = { lease: "container", jobBeforeLease: "ended" };

/** A story that names an engine runs only in that one's guest. */
const stories: Record<Story | keyof typeof ofDeadman, readonly [title: string, only?: (typeof engines)[number]]> = {
  processLimits: ["a process is throttled, and killed as out of memory", "podman"],
  probe: ["the probe names what podman lacks, and passes once a container has run", "podman"],
  dockerProbe: ["the probe names a daemon that does not answer, and a VLAN is refused", "docker"],
  serve: ["a container from an archive answers at its port, with no secret in a command line"],
  exec: ["commands and terminals in it see its variables, limits, files and mounts"],
  stop: ["it stops on its signal, and leaves only its volume"],
  reload: ["a container of another user reads its rewritten secret on a signal"],
  secretVariables: ["a secret in a variable reaches the container and its commands, and no disk, also after a boot"],
  lateStart: ["the daemon cannot start a container whose command has died", "docker"],
  oom: ["running out of memory is told from a kill after the grace"],
  killed: ["a container ends with the engine's command when that is killed, and starts again"],
  unusedImages: ["an exit code waits for the next agent, and an image goes an hour after its last use"],
  logins: ["a tenant pulls with its own login, and gets no other's private image from the store", "docker"],
  registry: ["an image is pulled by its digest, and again after somebody has removed it"],
  refusals: ["a file that is no image is named, and so is a program that a Docker archive lacks"],
  built: ["an image runs that the engine has built and saved as `aether deploy` does", "docker"],
  daemonRestart: ["a restart of the daemon is no successful exit, and with live-restore no exit at all", "docker"],
  vlans: ["tenants reach their own VLAN only, also after a neighbour is removed", "podman"],
  bridges: ["a machine's network is bridged, tagged or untagged, and the node keeps its own addresses", "podman"],
  names: ["a container resolves only its tenant's names, also after a restart of the agent; a process gets its resolv.conf back"],
  addresses: ["a container reaches processes and containers by their short names, and another tenant's does not"],
  denied: ["a container does not reach the addresses of AETHER_WORKLOAD_DENY", "docker"],
  lvm: ["LVM volumes are limited, grow, come back and start blank", "podman"],
  zfs: ["ZFS datasets are limited, grow and come back", "podman"],
  // These leave their containers behind.
  declaredVolumes: ["an image's VOLUME that nothing keeps is refused, and a volume belongs to the image's user"],
  jobBeforeLease: ["a job that ends before its lease keeps its exit code, although its engine ends after it"],
  lease: ["a singleton is asked to stop and killed when its lease ends, without the agent, and with a daemon that hangs"],
};

/** Emulated, the others take more than half of the time. */
const short = {
  podman: ["processLimits", "probe", "serve", "exec", "stop", "reload", "names", "lvm", "zfs"],
  docker: ["serve", "exec", "stop", "lateStart"],
};

/** The guest's disk has no nft, so it gets this computer's. */
const lendNft = `mkdir -p nft/lib; [ -x /usr/sbin/nft ] || exit 0
cp /usr/sbin/nft $(ldd /usr/sbin/nft | grep -o '=> /[^ ]*' | cut -c4- | grep -v /libc.so) nft/lib
echo 'LD_LIBRARY_PATH=/payload/nft/lib exec /payload/nft/lib/nft "$@"' | sed '1i #!/bin/sh' >nft/nft; chmod +x nft/nft`;

describe.skipIf(guestObstacle() !== null || !hasRegistry()).each(engines)(
  "in a Debian guest with %s",
  { timeout: 660_000 },
  (engine) => {
    let folder: string;
    let registries: readonly ImageRegistry[] = [];
    let guest: Guest | undefined;

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), "aether-guest-"));
      buildExampleImage(join(folder, "image.tar"));
      // Both have the same images.
      const [open, guarded] = (registries = [
        await startRegistry(folder),
        await startRegistry(folder, withPassword(folder)),
      ] as const);
      const { latest, single } = await pushArchive(open, "web", join(folder, "image.tar"));
      writeFileSync(join(folder, "reference"), `${open.host}/web@${latest}`);
      const references = { private: `${guarded.host}/web@${single}`, elsewhere: `${open.host}/other@${single}` };
      writeFileSync(join(folder, "private.json"), JSON.stringify(references));
      execFileSync("sh", ["-ec", lendNft], { cwd: folder });
      const programs = [
        "testing/in-guest/stories.ts",
        "../../delivery/addresses/testing/relay-main.ts",
        "../../../daemon/testing/deadman-stories.ts",
      ].map((path) => join(import.meta.dirname, path));
      const options = { folder, programs, ports: [open.port, guarded.port] };
      guest = await (engine === "docker" ? bootDockerGuest : bootGuest)(options);
      if (engine === "docker") guest = await startSystemd(guest);
    }, 900_000);

    afterAll(async () => {
      await guest?.close();
      for (const registry of registries) await registry.close();
      rmSync(folder, { recursive: true });
    });

    for (const [story, [title]] of Object.entries(stories).filter(([, [, only = engine]]) => only === engine)) {
      const own = ofDeadman[story as keyof typeof ofDeadman] as string | undefined;
      const program = own === undefined ? `stories.mjs ${story}` : `deadman-stories.mjs ${own} off`;
      it.skipIf(process.env["AETHER_TESTS"] === "short" && !short[engine].includes(story))(title, () =>
        guest!.run(`modprobe softdog; AETHER_CONTAINER_ENGINE=${engine} node ${program}`),
      );
    }
  },
);
