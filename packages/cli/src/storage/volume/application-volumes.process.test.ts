/** Two services write to one volume of their application, by the real commands on one local cluster. The tests build on each other. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const patiently = { timeout: 60_000, interval: 500 };
const password = "planted-pa55word";

const operator = new Operator("app-volumes", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const repository = join(operator.folder, "repository");

async function aether(line: string, ...more: readonly string[]): Promise<string> {
  const ended = await operator.run(...line.split(" "), ...more);
  expect(ended.code, ended.stdout + ended.stderr).toBe(exit.done);
  return ended.stdout;
}

/** It notes each start, and counts in a file of its own for as long as it runs. */
const service = (name: string, keys = "", mount = ""): string => `
[[services]]
name = "${name}"
command = 'echo ${name} >>data/starts; while sleep 0.1; do echo x >>data/${name}; done'
cpu = 0.05
memory = "64MiB"
volumes = [{ name = "uploads", path = "data"${mount} }]
${keys}`;

async function deploy(text: string): Promise<void> {
  const file = join(operator.folder, "blueprint.toml");
  writeFileSync(file, `name = "shop"\n[deployment]\nhealthy_for = "0s"\n${text}`);
  await aether(`deploy ${file} --wait`);
}

const shown = async (): Promise<VolumeShown> => JSON.parse(await aether("volume show shop/uploads -o json")) as VolumeShown;
const inside = async (instance: string, script: string): Promise<string> =>
  (await operator.run("exec", instance, "--", "sh", "-c", script)).stdout;
const starts = () => inside("worker", "sort data/starts | uniq -c | xargs");

beforeAll(async () => {
  await aether(`cluster bootstrap --config ${operator.file}`);
  await aether("cluster scale --agents 2");
});
afterAll(() => operator.dispose());

describe.skipIf(!pathOf("restic") || !pathOf("rsync"))("an application's volume", { timeout: 180_000 }, () => {
  it("takes a service's data over, and both services read what the other writes", async () => {
    writeFileSync(join(operator.folder, "password"), password);
    makeQuickRepository(repository, password);
    await aether(`secret set restic @${join(operator.folder, "password")}`);
    await deploy(service("web", "", ', size = "8MiB"'));
    await inside("web", "echo old >data/photo");
    const backup = `[volumes.backup]\nrepository = "${repository}"\npassword = "\${secrets:restic}"\nmethod = "snapshot"
      exclude = ["uploads/cache"]
      service = "worker"\nbefore = ["sh", "-c", "echo $ROLE >data/hook"]`;
    const worker = service("worker", 'environment = { ROLE = "worker" }');
    await deploy(`[[volumes]]\nname = "uploads"\nsize = "8MiB"\n${backup}\n${service("web", "instances = 2")}${worker}`);
    await inside("worker", "echo resized >>data/photo");
    expect(await inside("web.1", "cat data/photo")).toBe("old\nresized\n");
    expect(await inside("web.1", "cd data; pwd -P")).toBe(await inside("worker", "cd data; pwd -P"));
    expect([await starts(), (await shown()).users?.length]).toEqual(["3 web 1 worker\n", 3]);
  });

  it("migrates with all its writers", async () => {
    const before = await shown();
    expect(await aether("volume list worker")).toContain("shop/uploads");
    expect(await aether("volume migrate shop/uploads --dry-run")).toContain("each of web.0, web.1, worker.0 runs");
    await aether("volume migrate shop/uploads --yes");
    await expect.poll(starts, patiently).toBe("5 web 2 worker\n");
    expect((await shown()).node).not.toBe(before.node);
    expect(await inside("web.0", "cat data/photo")).toBe("old\nresized\n");
  });

  it("is backed up in one pause, and restored for all", async () => {
    expect(await aether("volume backup create shop/uploads")).toContain("frozen");
    await inside("web.0", "echo damaged >data/photo");
    await aether("volume restore shop/uploads --yes");
    expect((await shown()).users).toHaveLength(3);
    await expect.poll(starts, patiently).toBe("7 web 3 worker\n");
    expect(await inside("web.1", "cat data/photo data/hook")).toBe("old\nresized\nworker\n");
  });

  it("gives one file back while a user is stopped, and that can be undone", async () => {
    await aether("workload stop web.0");
    await inside("worker", "echo cropped >data/photo; mkdir data/cache; echo small >data/cache/photo");
    expect(await aether("volume backup show shop/uploads")).toMatch(/^file .* photo$[^]*^excluded .* cache$/m);
    const photos = () => inside("web.1", "cat data/photo data/cache/photo");
    await aether("volume restore shop/uploads --path photo --yes");
    await expect.poll(photos, patiently).toBe("old\nresized\nsmall\n");
    await aether("volume restore shop/uploads --undo --yes");
    await expect.poll(photos, patiently).toBe("cropped\nsmall\n");
    await expect.poll(async () => (await shown()).users?.length, patiently).toBe(2);
  });

  it("starts empty by the way that the refusal names", async () => {
    expect((await operator.run("volume", "remove", "shop/uploads", "--yes")).stderr).toContain("aether app stop shop");
    await aether("app stop shop");
    await aether("volume remove shop/uploads --yes");
    await aether("app start shop");
    await expect.poll(starts, patiently).toBe("2 web 1 worker\n");
  });

  it.runIf(process.getuid?.() === 0)("takes writers with different users, and none takes the other's files", async () => {
    const writers = service("web", "instances = 2") + service("worker");
    const cron = service("cron", 'user = "nobody"').replace("echo cron >>data/starts; ", "");
    await deploy(`[[volumes]]\nname = "uploads"\nsize = "8MiB"\nmode = "777"\n${writers}${cron}`);
    await expect.poll(() => inside("cron", "stat -c %U data/cron data/web | xargs"), patiently).toBe("nobody root\n");
  });
});
