/** A machine's life on two nodes without its first image: snapshots that travel, a template, a conversion, and a linked clone. */
import { copyFileSync, globSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildImage, canRunGuests, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Operator } from "../../../testing/operator.ts";

const workloadFile = (memory: string): string => `name = "pc"
kernel = "${imageFiles["vmlinuz"]}"
initrd = "${imageFiles["initrd"]}"
image = "./first.raw"
memory = "${memory}"
command = "exec httpd -f -h /tmp"
health = { command = ["true"], interval = "2s", timeout = "1m", failures = 1000 }
backup = { max_pause = "5m" }
volumes = [{ name = "root", path = "/", size = "48MiB" }, { name = "data", path = "/data", size = "16MiB", driver = "folder" }]`;

interface Shown {
  readonly instances: readonly { readonly node: string }[];
  readonly spec: { readonly template: { readonly image: { readonly digest: string }; readonly volumes: readonly object[] } };
}

describe.skipIf(!canRunGuests)("a machine on two nodes", { timeout: 600_000 }, () => {
  let operator: Operator;

  async function aether(...words: string[]): Promise<string> {
    const { code, stdout, stderr } = await operator.run(...words);
    expect(code, `${words.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return stdout.trim();
  }
  const show = (name: string) => operator.json<Shown>("workload", "show", name);
  const inGuest = async (name: string, script: string) => (await aether("exec", name, "--", "sh", "-ec", script)).split(/\s+/);
  const write = (name: string, word: string) => inGuest(name, `echo ${word} | tee /note >/data/note; sync`);
  const read = (name: string) => inGuest(name, "echo 3 >/proc/sys/vm/drop_caches; cat /note /data/note");

  function run(memory: string, ...flags: string[]): Promise<string> {
    writeFileSync(join(operator.folder, "pc.toml"), workloadFile(memory));
    return aether("run", join(operator.folder, "pc.toml"), ...flags);
  }

  async function migrate(name: string): Promise<void> {
    const from = (await show(name)).instances[0]?.node;
    await aether("workload", "migrate", name, "--max-pause", "2s");
    expect((await show(name)).instances[0]?.node).not.toBe(from);
  }

  beforeAll(async () => {
    buildImage();
    operator = new Operator("templates", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
    operator.env["AETHER_VM_NETWORK"] = "isolated";
    operator.runMs = 500_000;
    await aether("cluster", "bootstrap", "--config", operator.file);
    await aether("cluster", "scale", "--agents", "1");
    copyFileSync(imageFiles["disk.raw"] ?? "", join(operator.folder, "first.raw"));
    await run("160MiB");
    await write("pc", "first");
    await aether("cluster", "scale", "--agents", "2");
  }, 900_000);

  afterAll(async () => {
    await operator?.run("cluster", "destroy", "--yes", "--volumes");
    await operator?.dispose();
  }, 300_000);

  it("gets qcow2 by default, and lets the cluster and its file do without its first image", async () => {
    const { image, volumes } = (await show("pc")).spec.template;
    expect(volumes).toMatchObject([{ driver: "qcow2" }, { driver: "folder" }]);
    rmSync(join(operator.folder, "first.raw"));
    await aether("artifact", "remove", image.digest);
    expect(await run("192MiB", "--dry-run")).toMatch(/would be updated: \S*(resources|memory)\S*$/m);
    await run("160MiB");
  });

  it("takes its snapshot to a node that never had the image, and goes back to it there", async () => {
    await aether("workload", "snapshot", "create", "pc", "--name", "one");
    await write("pc", "second");
    await migrate("pc");
    expect(await read("pc")).toEqual(["second", "second"]);
    await aether("workload", "restore", "pc", "--snapshot", "one", "--yes");
    expect(await read("pc")).toEqual(["first", "first"]);
  });

  it("becomes a template, which stays one when a disk is converted", async () => {
    expect(await aether("workload", "template", "pc", "--name", "gold")).toContain("its snapshot gold is a template");
    await aether("volume", "migrate", "pc.0.data", "--driver", "qcow2", "--yes");
    const listed = await aether("workload", "snapshot", "list", "pc");
    expect(listed).toMatch(/^gold .* a template; the machine was off/m);
    expect(listed).not.toContain("unusable");
  });

  it("has a linked clone, which outlives it and migrates", async () => {
    await aether("workload", "clone", "pc", "copy");
    const bases = globSync(join(operator.folder, "**", "volumes/copy.0.*/disk.base"));
    expect(bases.map((base) => statSync(base).nlink)).toEqual([2, 2]);
    await aether("workload", "remove", "pc", "--purge", "--volumes", "--yes");
    await migrate("copy");
    expect(await read("copy")).toEqual(["first", "first"]);
  });
});
