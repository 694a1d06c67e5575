/** What a node checks of an image while the container that it is to replace still runs. The engines are real. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import type { MountedPaths } from "@aether/core/internal/workloads/spec/required-volumes";
import { hasSmallEngines, startSmallEngines, type SmallEngines } from "../../../testing/small-engines.ts";
import { ContainerRuntime } from "../runtime/container/runtime.ts";
import { Launcher } from "../runtime/launcher.ts";
import { loadAhead } from "./load-ahead.ts";

describe.skipIf(!hasSmallEngines())("an update to an image with a VOLUME", { timeout: 120_000 }, () => {
  const image = { digest: `sha256:${"c".repeat(64)}`, name: "db.tar" };
  let folder: string;
  let engines: SmallEngines;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "aether-load-"));
    engines = await startSmallEngines(folder);
    for (const [name, value] of Object.entries(engines.env)) vi.stubEnv(name, value);
    execFileSync("tar", ["-cf", "root.tar", "daemon.json"], { cwd: folder });
    engines.run("docker", "import", "-c", "VOLUME /data", join(folder, "root.tar"), "localhost/db:1");
    engines.run("docker", "save", "--output", join(folder, image.name), "localhost/db:1");
  }, 120_000);

  afterAll(async () => {
    vi.unstubAllEnvs();
    await engines.close();
    rmSync(folder, { recursive: true, maxRetries: 5 });
  });

  it.each(["podman", "docker"])("is refused under %s before the stop, with the path and both remedies", async (engine) => {
    vi.stubEnv("AETHER_CONTAINER_ENGINE", engine);
    const dataDir = mkdtempSync(join(folder, "node-"));
    const runtime = new ContainerRuntime(dataDir, new Launcher(dataDir));
    const sources = {
      dataDir,
      runtimes: { containers: async () => runtime },
      fetchArtifact: async () => join(folder, image.name),
      lackOf: async () => null,
    };
    const order = { index: 1, tenant: null, artifacts: [image.digest], image, secrets: [] };
    const load = (mounted?: MountedPaths) =>
      loadAhead(sources, "db.0", { ...order, ...(mounted && { mounted }) }, new AbortController().signal);
    await expect(load({ lasting: ["/other"], others: [] })).rejects.toThrow(
      /keeps data in \/data, .* mount a volume there .* require_volumes = false/,
    );
    await load({ lasting: ["/data"], others: [] });
    await load();
  });
});
