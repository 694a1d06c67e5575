/** A cloud cluster for which nothing is hosted and no secret is made by hand. The steps build on each other. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { hetzner } from "../../testing/cloud-vendors.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";
import { makeTestBundle } from "../../testing/releases.ts";

type Stage = CloudStage<ReturnType<typeof hetzner>>;

/** Bootstraps with an ssh that meets a firewall. */
function bootstrapWithoutPort22({ operator, env }: Stage, timeout: string) {
  const folder = join(dirname(operator.file), "firewalled");
  mkdirSync(folder);
  writeFileSync(join(folder, "ssh"), "#!/bin/sh\necho 'port 22: Connection timed out' >&2\nexit 255\n", { mode: 0o755 });
  const { AETHER_BUNDLE_URL: _url, ...others } = env;
  return operator.begin(["cluster", "bootstrap", operator.file, "--timeout", timeout], {
    ...others,
    PATH: `${folder}:${env["PATH"]}`,
  }).ended;
}

describe("on bare machines", { timeout: 180_000 }, () => {
  let stage: Stage;
  let secretFile: string;
  const succeed = async (...words: readonly string[]) => {
    const ended = await stage.run(...words);
    expectExit(ended, 0);
    return ended;
  };
  const readOn = async (node: string, path: string) => (await succeed("node", "ssh", node, "--", "sudo", "cat", path)).stdout;
  const step = (title: string, act: () => Promise<void>) =>
    it(title, () => {
      onTestFailed(() =>
        stage.room.machines.forEach(({ name, logFile }) => console.error(name, readFileSync(logFile, "utf8").slice(-2_500))),
      );
      return act();
    });

  beforeAll(async () => {
    stage = await CloudStage.open("prod", 1, hetzner, undefined, "bare");
    const { file, home } = stage.operator;
    const withoutSecret = readFileSync(file, "utf8").replace(/^cluster_secret.*$/m, "");
    writeFileSync(file, withoutSecret.replace("[cloud]\n", "[cloud]\nagent_login = true\n"));
    secretFile = join(home, "clusters/prod/secret");
  });
  afterAll(() => stage.dispose());

  step("bootstrap names a closed port 22, and goes on when it is open", async () => {
    expect(await bootstrapWithoutPort22(stage, "1s")).toMatchObject({
      code: 5,
      stderr: expect.stringContaining("open TCP port 22"),
    });
    const { stderr } = await succeed("cluster", "bootstrap", stage.operator.file, "--timeout", "60s");
    expect(stderr).toContain(`the cluster secret is in ${secretFile}; keep a copy`);
    expect(stage.vendor.living()).toHaveLength(1);
  });

  step("node ssh keeps words and exit codes", async () => {
    const ended = await stage.run("node", "ssh", "n1", "--", "sh", "-c", 'echo "$0"; exit 7', "a 'b' $(c)");
    expect(ended).toMatchObject({ code: 7, stdout: "a 'b' $(c)\n" });
    expect(await stage.run("node", "ssh", "n9")).toMatchObject({
      code: 3,
      stderr: expect.stringContaining("with a machine: n1"),
    });
  });

  step("a path that the stand-in for ssh does not recognise is not writable", async () => {
    const script = 'for name in etc opt; do test -w "/$name" || echo "$name is safe"; done';
    expect((await succeed("node", "ssh", "n1", "--", "sh", "-c", script)).stdout).toBe("etc is safe\nopt is safe\n");
  });

  step("after an upgrade, new members get the new release from the first", async () => {
    const { file, release } = await makeTestBundle(dirname(stage.operator.file), "99.0.0");
    await succeed("cluster", "upgrade", "--to", file, "--yes");
    await succeed("cluster", "scale", "--members", "3", "--timeout", "90s");
    expect(await readOn("n3", "/opt/aether/release.json")).toContain(release.id);
  });

  step("an agent gets the same program when the first machine is gone", async () => {
    await succeed("cluster", "scale", "--members", "4", "--timeout", "90s");
    await succeed("node", "drain", "n1");
    await succeed("node", "shutdown", "n1");
    await succeed("cluster", "scale", "--agents", "1", "--timeout", "90s");
    expect(await readOn("a1", "/opt/aether/.sha256")).toBe(await readOn("n2", "/opt/aether/.sha256"));
  });

  step("after a rotation the new secret opens the machines from any computer, and the old one opens none", async () => {
    const oldSecret = readFileSync(secretFile, "utf8").trim();
    const oldHostKey = await readOn("a1", "/etc/ssh/aether/host_key.pub");
    await succeed("cluster", "rotate-secret", "--yes");
    expect(await readOn("a1", "/etc/ssh/aether/host_key.pub")).not.toBe(oldHostKey);
    const text = readFileSync(stage.operator.file, "utf8").replace("[security]", '[security]\ncluster_secret = "${env:SECRET}"');
    const colleague = new Operator("prod", text);
    onTestFinished(() => colleague.dispose());
    const logIn = (node: string, SECRET: string) =>
      colleague.begin(["node", "ssh", node, "--config", colleague.file, "--", "true"], { ...stage.env, SECRET }).ended;
    expectExit(await logIn("n2", readFileSync(secretFile, "utf8").trim()), 0);
    for (const node of ["n2", "a1"])
      await expect.poll(async () => (await logIn(node, oldSecret)).stderr, { timeout: 30_000 }).toContain("Permission denied");
  });

  step("destroy keeps the secret that the backups need", async () => {
    const secret = readFileSync(secretFile, "utf8");
    const kept = await stage.json<{ secretFile: string }>("cluster", "destroy", "--yes", "--volumes");
    expect([existsSync(secretFile), readFileSync(kept.secretFile, "utf8")]).toEqual([false, secret]);
  });
});

it("machines whose image has Aether need no port 22", { timeout: 90_000 }, async () => {
  const stage = await CloudStage.open("prod", 1, hetzner);
  onTestFinished(() => stage.dispose());
  expectExit(await bootstrapWithoutPort22(stage, "60s"), 0);
});
