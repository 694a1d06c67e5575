import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { podmanImages } from "@aether/node/internal/agent/workloads/runtime/container/podman-images";
import { dockerImages } from "@aether/node/internal/agent/workloads/runtime/container/docker/images";
import { hasSmallEngines, startSmallEngines, type SmallEngines } from "@aether/node/internal/testing/small-engines";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { buildImage } from "./build-image.ts";
import { readArchiveSettings } from "./image-processors.ts";

const dockerfile = `FROM scratch
COPY page /page
EXPOSE 3000
VOLUME /data
STOPSIGNAL SIGINT
HEALTHCHECK --interval=5s CMD ["/check"]
`;

describe.skipIf(!hasSmallEngines())("with real engines", { timeout: 120_000 }, () => {
  let folder: string;
  let engines: SmallEngines;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "aether-builds-"));
    engines = await startSmallEngines(folder);
    for (const [name, value] of Object.entries(engines.env)) vi.stubEnv(name, value);
    mkdirSync(join(folder, "web"));
    writeFileSync(join(folder, "web/Dockerfile"), dockerfile);
    writeFileSync(join(folder, "web/page"), "hello");
  }, 120_000);

  afterAll(async () => {
    vi.unstubAllEnvs();
    await engines.close();
    rmSync(folder, { recursive: true });
  });

  it.each(["podman", "docker"])(
    "%s builds the same bytes twice, whose settings are read and which nodes load",
    async (engine) => {
      const build = async (): Promise<string> => {
        let output = "";
        const shell = { env: { ...engines.env, AETHER_BUILD_ENGINE: engine }, err: (text: string) => void (output += text) };
        const archive = await buildImage(join(folder, "web"), {}, shell).catch(() => expect.unreachable(output));
        onTestFinished(() => rmSync(dirname(archive), { recursive: true }));
        return archive;
      };
      const first = await build();
      // An archive has times in whole seconds.
      await sleep(1_100);
      expect(readFileSync(first).equals(readFileSync(await build()))).toBe(true);
      expect(await readArchiveSettings(first)).toEqual({
        processors: ["amd64"],
        ports: ["3000/tcp"],
        volumes: ["/data"],
        stopSignal: "SIGINT",
        healthcheck: { test: ["CMD", "/check"], intervalMs: 5_000 },
      });
      for (const store of [podmanImages, dockerImages]) {
        const id = await store.load(first, folder, new AbortController().signal);
        expect(await store.describe(id)).toMatchObject({ processor: "amd64", config: { StopSignal: "SIGINT" } });
      }
    },
  );
});
