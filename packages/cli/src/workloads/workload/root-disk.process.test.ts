/** What a real guest has written to a root disk that its file does not declare. */
import { appendFileSync, copyFileSync, globSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { buildImage, canRunGuests, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { connectContext } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const patience = { timeout: 180_000, interval: 1_000 };

describe.skipIf(!canRunGuests)("a machine's root disk", { timeout: 600_000 }, () => {
  let operator: Operator;

  beforeAll(async () => {
    buildImage();
    operator = new Operator("root-disk", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
    operator.env["AETHER_VM_NETWORK"] = "isolated";
    await operator.succeed("cluster", "bootstrap", "--config", operator.file);
    await operator.succeed("cluster", "scale", "--agents", "1");
    for (const name of ["first.raw", "second.raw"]) copyFileSync(imageFiles["disk.raw"] ?? "", join(operator.folder, name));
    appendFileSync(join(operator.folder, "second.raw"), Buffer.alloc(512));
  }, 400_000);

  afterAll(async () => {
    await operator.run("cluster", "destroy", "--yes");
    await operator.dispose();
  }, 120_000);

  function run(name: string, keys: string, image = "first.raw") {
    const file = join(operator.folder, `${name}.toml`);
    const boot = `kernel = "${imageFiles["vmlinuz"]}"\ninitrd = "${imageFiles["initrd"]}"\nimage = "./${image}"`;
    writeFileSync(file, `${boot}\ndisk = "64MiB"\n${keys}`);
    return operator.run("run", file);
  }

  async function mustRun(name: string, keys: string): Promise<void> {
    const ended = await run(name, keys);
    expect(ended.code, ended.stdout + ended.stderr).toBe(0);
  }

  async function inGuest(name: string, script: string): Promise<string> {
    await expect.poll(async () => (await operator.run("exec", name, "--", "true")).code, patience).toBe(0);
    return (await operator.succeed("exec", name, "--", "sh", "-ec", script)).stdout.trim();
  }

  const readNote = (name: string) => inGuest(name, "cat /note");
  const show = (name: string) => operator.json<WorkloadShown>("workload", "show", name);

  it("is a volume, which outlasts an update and takes no other image", async () => {
    await mustRun("pc", 'memory = "160MiB"');
    await inGuest("pc", "echo written >/note; sync");
    await mustRun("pc", 'memory = "192MiB"');
    expect(await readNote("pc")).toBe("written");
    expect((await show("pc")).volumes).toMatchObject([{ id: "pc.0.root" }]);
    const refused = await run("pc", 'memory = "192MiB"', "second.raw");
    expect([refused.code, refused.stderr]).toEqual([exit.rejected, expect.stringContaining("cannot get another image")]);
    await operator.succeed("workload", "stop", "pc", "--detach");
  });

  it("is kept also by a machine that was declared without that volume, and becomes one on request", async () => {
    await mustRun("old", 'memory = "160MiB"\nroot_disk = "temporary"');
    await inGuest("old", "echo written >/note; sync");
    const { rootDisk: _rootDisk, ...spec } = (await show("old")).spec;
    const { api } = await connectContext(chooseContext(await readContexts(operator.home), undefined, undefined));
    await api.call("PUT", apiPaths.workloads.declare("old"), { body: { spec } }).finally(() => api.close());

    await operator.succeed("workload", "stop", "old");
    await mustRun("old", 'memory = "192MiB"');
    expect([await readNote("old"), (await show("old")).volumes]).toEqual(["written", []]);
    expect((await operator.succeed("workload", "show", "old")).stdout).toMatch(/root disk +old.0 on a1, not backed up/);

    await mustRun("old", 'memory = "192MiB"\nroot_disk = "kept"');
    expect([await readNote("old"), (await show("old")).volumes]).toMatchObject(["written", [{ id: "old.0.root" }]]);
    await expect.poll(() => globSync("**/tasks/old.*/{kept,root.disk}", { cwd: operator.clusterFolder }), patience).toEqual([]);
  });
});
