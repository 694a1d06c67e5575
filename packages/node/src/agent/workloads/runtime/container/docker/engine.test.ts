import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Task } from "../../runtime.ts";
import { dataDirOf, taskOf } from "../../testing/task.ts";
import { DockerEngine } from "./engine.ts";

it("Docker as a snap is refused for a container with a volume, and for no other", async () => {
  const plain = taskOf({ kind: "container" });
  const volumes = [{ name: "data", path: "/data" }] as unknown as Task["template"]["volumes"];
  const withVolume = { ...plain, template: { ...plain.template, volumes } };
  // One answer serves for the daemon's version, its settings and a network.
  const answer = { ApiVersion: "1.41", CgroupVersion: "2", CgroupDriver: "systemd", DockerRootDir: "/var/lib/docker", IPAM: {} };
  const socket = join(dataDirOf(plain), "docker.sock");
  const daemon = createServer((_request, response) => response.end(JSON.stringify(answer))).listen(socket);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    daemon.close();
    rmSync(dataDirOf(plain), { recursive: true });
  });
  await once(daemon, "listening");
  vi.stubEnv("DOCKER_HOST", `unix://${socket}`);
  const engine = new DockerEngine(dataDirOf(plain), undefined as never);

  await engine.prepare(withVolume);
  answer.DockerRootDir = "/var/snap/docker/common/var-lib-docker";
  await engine.prepare(plain);
  await expect(engine.prepare(withVolume)).rejects.toThrow("Docker as a snap cannot reach the node's volumes");
});

it("a command in a container reads the secrets that the run began with, whatever the template's wording is now", () => {
  const reworded = taskOf({ kind: "container", environment: { KEY: "${secrets:wiki/KEY}" } });
  const folder = dataDirOf(reworded);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const engine = new DockerEngine(folder, { runFolder: () => folder } as never);
  vi.spyOn(engine, "pidOf").mockReturnValue(null);
  const readsSecrets = (task: Task): boolean => engine.execCommand(task, ["ping"], [], false).includes("aether-secrets");

  expect(readsSecrets(reworded)).toBe(false);
  writeFileSync(join(folder, "docker-secrets"), "");
  expect(readsSecrets({ ...reworded, template: { ...reworded.template, environment: { KEY: "haddock" } } })).toBe(true);
});
