/** The story of three Compose projects on two clusters side by side: one has podman, the other Docker. See docs/internals/testing.md. */
import { beforeAll, describe, vi } from "vitest";
import { composeStory, storyObstacle } from "./testing/rented/compose-story.ts";
import { buildImages } from "./testing/rented/registry.ts";

vi.setConfig({ maxConcurrency: 8 });

describe.skipIf(storyObstacle !== null)(
  `Compose projects on rented servers${storyObstacle === null ? "" : ` (skipped: ${storyObstacle})`}`,
  () => {
    beforeAll(async () => void (await buildImages()), 900_000);

    describe("under podman", { concurrent: true }, () => {
      composeStory("podman");
    });
    describe("under Docker", { concurrent: true }, () => {
      composeStory("docker");
    });
  },
);
