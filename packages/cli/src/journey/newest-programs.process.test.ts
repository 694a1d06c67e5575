/** The other suites have the programs of Debian 12, and users install newer ones. Here the servers have those of Debian's testing release. */
import { mkdirSync } from "node:fs";
import { beforeAll, describe, expect, vi } from "vitest";
import { newestRoot } from "@aether/cloud/internal/testing/hosts/container-hosts";
import { composeStory, storyObstacle } from "./testing/rented/compose-story.ts";
import { buildImages } from "./testing/rented/registry.ts";

/** Each command prints the version of the program that the cluster uses. That of HAProxy asks the entrance's running process. */
const oldestVersions = {
  "podman --version": "5.8",
  "restic version": "0.19",
  "/proc/$(pgrep --oldest --exact haproxy)/exe -v": "3.2",
};

/** As NVIDIA's toolkit writes it without a feature flag, for a device that is open only to a group. podman 4 cannot read it. */
const cardFile = {
  cdiVersion: "0.7.0",
  kind: "nvidia.com/gpu",
  devices: [
    { name: "all", containerEdits: { deviceNodes: [{ path: "/dev/card", hostPath: "/dev/null" }], additionalGids: [44] } },
  ],
};

const mediaFile = `services:
  transcoder: { image: "nginx:1.22", entrypoint: [sleep, "100000"], gpus: all }
`;

vi.setConfig({ maxConcurrency: 8 });

describe.skipIf(storyObstacle !== null)(
  `Compose projects with the newest programs${storyObstacle === null ? "" : ` (skipped: ${storyObstacle})`}`,
  () => {
    beforeAll(() => Promise.all([buildImages(), newestRoot()]).then(() => undefined), 1_800_000);
    const story = composeStory("podman", newestRoot);

    story.step("a container gets a GPU, and its group, from a file of CDI 0.7", ["media/transcoder"], async (cluster) => {
      const { rented } = cluster;
      await cluster.onNodes(`mkdir -p /etc/cdi; echo '${JSON.stringify(cardFile)}' >/etc/cdi/nvidia.json`);
      expect(await rented.aether("node check --only containers")).not.toContain("nvidia.json");
      mkdirSync(cluster.folderOf({ name: "media" }));
      rented.writeFile("media/compose.yaml", mediaFile);
      await cluster.deploy({ name: "media" });
      await rented.aether("exec media/transcoder -- cat /dev/card");
      expect(await rented.aether("exec media/transcoder -- cat /proc/1/status")).toMatch(/^Groups:.*\b44\b/m);
    });

    story.step("all of that ran with the new podman, restic and HAProxy", [], async ({ rented }) => {
      for (const [command, oldest] of Object.entries(oldestVersions)) {
        const [version = ""] = /\d+\.\d+\.\d+/.exec(await rented.lab.on("alpha", command)) ?? [];
        expect(version.localeCompare(oldest, "en", { numeric: true }), `${command}: ${version}`).toBe(1);
      }
    });
  },
);
