/**
 * The bundle for arm64, made on x86-64 and run under QEMU's emulation of programs. The emulator is registered in a user namespace of the
 * test, which Linux allows from 6.7 on. The tests build on each other.
 */
import { execFileSync, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, copyFileSync, createReadStream, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { basename, join, resolve } from "node:path";
import { hashFile } from "@aether/system/internal/hash-file";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { pinnedPackages } from "../packages/cli/src/base/bundle/pinned-packages.ts";
import type { NodesAnswer } from "../packages/cli/src/base/context/api.ts";
import { Operator } from "../packages/cli/src/testing/operator.ts";
import { toolsFolder } from "../scripts/tools/environment.ts";
import { makeMachineBundle } from "./bundle.ts";

const root = resolve(import.meta.dirname, "..");
const emulator = join(toolsFolder, "aether-arm64/usr/bin/qemu-aarch64-static");
const libraries = join(toolsFolder, "aether-arm64/usr/aarch64-linux-gnu");
const timeout = 300_000;

/** The first bytes of an ELF file for AArch64, and the mask, as in QEMU's qemu-binfmt-conf.sh. */
const magic = String.raw`\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00`;
const mask = String.raw`\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff`;
const register = `mount -t binfmt_misc none /mnt && printf %s "$0" >/mnt/register && exec "$@"`;
const rule = `:aarch64:M::${magic}:${mask}:${emulator}:F`;
/** The second namespace makes the command a user without root. */
const emulating = ["--map-root-user", "--mount", "sh", "-c", register, rule, "unshare", "--map-user=1000", "--map-group=1000"];
const canRun = process.arch === "x64" && existsSync(emulator) && spawnSync("unshare", [...emulating, "true"]).status === 0;

describe.skipIf(!canRun)("the bundle for arm64 (needs qemu-user-static and Linux 6.7)", { timeout }, () => {
  const cluster = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[backup]\nenabled = false\n';
  let operator: Operator;
  let agent: ChildProcess | undefined;
  let agentLog = "";
  let isDamaged = true;
  const at = (name: string): string => join(operator.folder, name);
  const env = { PATH: process.env["PATH"], QEMU_LD_PREFIX: libraries, AETHER_DNS_UPSTREAM: "none" };
  const registry = createServer(({ url = "" }, response) => {
    const file = at(`registry/${url.startsWith("/@") ? "msgpackr-extract-" : ""}${basename(url)}`);
    if (isDamaged || !existsSync(file)) response.end("something else");
    else createReadStream(file).pipe(response);
  });
  const armAgent = async () => (await operator.json<NodesAnswer>("node", "list")).nodes.find(({ name }) => name === "arm")?.agent;

  beforeAll(async () => {
    operator = new Operator("mixed", `${cluster}[members]\nagents = true\nentrances = false\n`);
    mkdirSync(at("registry"));
    const names = Object.entries(pinnedPackages).flatMap(([name, { version }]) =>
      name.endsWith("arm64") ? `${name}@${version}` : [],
    );
    execFileSync("npm", ["pack", "--prefer-offline", "--silent", ...names], { cwd: at("registry") });
    await once(registry.listen(0, "127.0.0.1"), "listening");
    operator.env["npm_config_registry"] = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;
  }, timeout);

  afterAll(async () => {
    registry.close();
    if (agent?.pid !== undefined && agent.exitCode === null) process.kill(-agent.pid, "SIGKILL");
    await operator.dispose();
  }, timeout);

  it("is not made of a download with another checksum", async () => {
    const { code, stderr } = await operator.run("cloud", "bundle", at("arm.tar.gz"), "--arch", "arm64");
    isDamaged = false;
    expect([code, existsSync(at("arm.tar.gz"))]).toEqual([1, false]);
    expect(stderr).toContain("does not have its checksum");
  });

  it("is the same from the command and from npm run package", async () => {
    await operator.succeed("cloud", "bundle", at("arm.tar.gz"), "--arch", "arm64");
    execFileSync("tar", ["-xzf", at("arm.tar.gz")], { cwd: operator.folder });
    await makeMachineBundle(root, "arm64", at("packaged.tar.gz"), 0);
    for (const name of ["arm", "packaged"]) execFileSync("gunzip", [at(`${name}.tar.gz`)]);
    expect(await hashFile(at("packaged.tar"))).toBe(await hashFile(at("arm.tar")));
  });

  it("has compiled modules that work", () => {
    const script = `const store = new (require("classic-level").ClassicLevel)("store");
      require("node-pty");
      require("msgpackr-extract");
      store.put("a", "b").then(async () => console.log(process.arch, await store.get("a")))`;
    const words = [...emulating, "bin/node", "--input-type=commonjs", "-e", script];
    expect(execFileSync("unshare", words, { cwd: at("aether"), env, encoding: "utf8" })).toBe("arm64 b\n");
  });

  it("joins a cluster of x86-64", async () => {
    await operator.succeed("cluster", "bootstrap", "--config", operator.file);
    const { token, addresses } = await operator.json<{ token: string; addresses: string[] }>("agent", "token", "create");
    // As another build, so that the upgrade has something to do.
    appendFileSync(at("aether/aetherd.js"), "\n");
    const joining = { AETHER_JOIN: addresses.join(), AETHER_TOKEN: token, AETHER_NODE_NAME: "arm" };
    const line = [at("aether/bin/node"), at("aether/aetherd-agent.js"), "agent", "--data-dir", at("agent")];
    agent = spawn("unshare", [...emulating, ...line], { env: { ...env, ...joining }, detached: true });
    for (const output of [agent.stdout, agent.stderr]) output?.on("data", (chunk: Buffer) => (agentLog += chunk.toString()));
    const describeAgent = async () => ({ ...(await armAgent()), agentLog });
    const joined = { duty: "on-duty", release: { platform: "linux-arm64" } };
    await expect.poll(describeAgent, { timeout: 120_000, interval: 2_000 }).toMatchObject(joined);
  });

  it.for([
    ["arm64", `${libraries}/lib/ld-linux-aarch64.so.1`, "arm"],
    ["amd64", "/lib64/ld-linux-x86-64.so.2", "n1"],
  ] as const)("in the mixed pool, a program for %s goes to a node of that processor", async ([processor, program, node]) => {
    copyFileSync(program, at(processor));
    const keys = `type = "job"\nartifact = "./${processor}"\ncommand = ["./${processor}", "--version"]\ncpu = 0.1\nmemory = "512MiB"`;
    writeFileSync(at(`${processor}.toml`), keys);
    await operator.succeed("run", at(`${processor}.toml`));
    const shown = await operator.json("workload", "show", processor);
    expect(shown).toMatchObject({ spec: { template: { processors: [processor] } }, instances: [{ node }] });
    expect((await operator.succeed("logs", processor)).stdout).toContain("GLIBC");
  });

  // The trial itself fails here: the emulator gives a process a new start time at each exec, so the agent takes its supervisor for dead.
  it("is made by an upgrade from x86-64, and passes the agent's test of a staged release", async () => {
    const { stdout, stderr } = await operator.run("cluster", "upgrade", "--yes", "--timeout", "3m");
    expect(agentLog, stdout + stderr).toContain("kind=agent-upgrade step=trial");
  });
});
