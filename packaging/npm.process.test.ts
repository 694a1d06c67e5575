/** The npm package as somebody has it who has nothing else of ours: packed, installed into an empty folder, used. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Operator } from "../packages/cli/src/testing/operator.ts";
import { packNpmPackage } from "./npm.ts";

const root = resolve(import.meta.dirname, "..");
const folder = realpathSync(mkdtempSync(join(tmpdir(), "aether-installed-")));
let tarball = "";

const run = (cwd: string, command: string, words: readonly string[], env: NodeJS.ProcessEnv = {}) => {
  mkdirSync(cwd, { recursive: true });
  return spawnSync(command, words, {
    cwd,
    encoding: "utf8",
    env: { PATH: process.env["PATH"], HOME: process.env["HOME"], ...env },
  });
};
const done = { status: 0, signal: null };

/** How this computer reaches its registry. Without it npm silently leaves optional dependencies out. */
const network = Object.fromEntries(
  Object.entries(process.env).filter(([name]) =>
    /proxy$|^NODE_EXTRA_CA_CERTS$|^SSL_CERT_|^npm_config_(registry|cafile|cache)$/i.test(name),
  ),
);

/** What `npm ci` of the checkout has fetched is not fetched again. */
const install = (cwd: string, ...more: readonly string[]) =>
  run(cwd, "npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", ...more, tarball], network);

beforeAll(() => {
  // Built before the process tests.
  packNpmPackage(root, folder);
  tarball = join(folder, readdirSync(folder).find((name) => name.endsWith(".tgz")) ?? "");
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** The example of the manual, with each way to connect. Nothing but the package is installed, not even Node's types. */
function runClientExample(home: string, env: NodeJS.ProcessEnv, aether: (...words: string[]) => unknown): void {
  const [, example = ""] = /```ts\n(.*?)```/s.exec(readFileSync(join(root, "docs/reference/client.md"), "utf8")) ?? [];
  const misuse = `
    // @ts-expect-error
    export const noBody = () => aether.settings.put("key");
    // @ts-expect-error
    export const noField = async () => (await aether.nodes.list()).nodes[0]?.nam;
    // @ts-expect-error
    export const wrongQuery = () => aether.nodes.list({ query: { limit: "2" } });`;
  writeFileSync(join(home, "typed.mts"), example + misuse);
  const checked = run(home, join(root, "node_modules/.bin/tsc"), ["--noEmit", "--strict", "--module", "nodenext", "typed.mts"]);
  expect(checked, checked.stdout).toMatchObject(done);

  expect(aether("operator", "add", "robot", "--file", "robot.pem")).toMatchObject(done);
  const access = readFileSync(join(home, "robot.pem"), "utf8");
  const [certificate, ca, key] = access.match(/-----BEGIN.*?-----END.*?-----/gs) ?? [];
  const endpoints = access.match(/(?<=^endpoint: ).*/gm);
  for (const [at, options] of [undefined, { accessFile: "robot.pem" }, { ca, certificate, key, endpoints }].entries()) {
    const program = example.replace("connect()", `connect(${JSON.stringify(options)})`).replace("dark", `dark ${at}`);
    writeFileSync(join(home, "example.mts"), program);
    const ran = run(home, process.execPath, ["example.mts"], env);
    expect(ran, ran.stderr).toMatchObject(done);
    expect(ran.stdout).toMatch(/^node n1\nnode n2\nnode n3\nchanged by operator:\S+\nnot_found: .*missing.*; .+\n$/);
    expect(ran.stdout.includes("operator:robot")).toBe(options !== undefined);
  }
}

describe("the npm package", () => {
  it("goes from an empty folder to a cluster of three, and to an application that answers", async () => {
    const home = join(folder, "whole");
    const operator = new Operator("dev", "");
    try {
      expect(install(home)).toMatchObject(done);
      const aether = (...words: readonly string[]) =>
        run(home, join(home, "node_modules/.bin/aether"), words, { HOME: folder, AETHER_HOME: operator.home });
      const made = aether("cluster", "bootstrap");
      expect(made, made.stderr).toMatchObject(done);
      expect(made.stdout).toContain("cluster dev is ready: 3 members");
      const [daemon] = operator.instances();
      const words = readFileSync(`/proc/${daemon?.process?.pid}/cmdline`, "utf8").split("\0");
      expect(words).toContain(join(home, "node_modules/@aether/cli/dist/aetherd.js"));
      runClientExample(home, { HOME: folder, AETHER_HOME: operator.home }, aether);
      expect(aether("init")).toMatchObject(done);
      const deployed = aether("deploy");
      expect(deployed, deployed.stderr).toMatchObject(done);
      expect(await (await fetch(deployed.stdout.trim().split("\n").at(-1) ?? "")).text()).toContain("Hello from");
      const bundle = aether("cloud", "bundle", join(folder, "bundle.tar.gz"), "-o", "json");
      expect(bundle, bundle.stderr).toMatchObject(done);
      expect(aether("cluster", "destroy", "--yes", "--volumes")).toMatchObject(done);
    } finally {
      await operator.dispose();
    }
  }, 300_000);

  it("exports only files that it has", () => {
    const installed = join(folder, "whole/node_modules/@aether/cli");
    const targets = JSON.stringify(JSON.parse(readFileSync(join(installed, "package.json"), "utf8")).exports).match(
      /(?<=:")[^"]+/g,
    );
    expect(targets?.filter((target) => !existsSync(join(installed, target)))).toEqual([]);
  });

  it("has a list of what is in it, which is true", () => {
    const contents = run(join(folder, "whole/node_modules/@aether/cli"), "sha256sum", ["--check", "--quiet", "CONTENTS"]);
    expect(contents).toMatchObject({ ...done, stdout: "", stderr: "" });
  });

  it("is a client where no compiled module can be installed, and says what a cluster on this computer lacks", () => {
    const home = join(folder, "client");
    expect(install(home, "--omit=optional")).toMatchObject(done);
    expect(readdirSync(join(home, "node_modules")).filter((name) => !name.startsWith("."))).toEqual(["@aether"]);
    const bin = join(home, "node_modules/@aether/cli/bin");
    const env = { HOME: home };
    const aether = (...words: readonly string[]) => run(home, process.execPath, [join(bin, "aether.js"), ...words], env);
    expect(aether("version")).toMatchObject(done);
    expect(aether("context", "list")).toMatchObject(done);
    const bootstrap = aether("cluster", "bootstrap");
    expect(bootstrap.status).toBe(1);
    expect(bootstrap.stderr).toContain("the module classic-level is not installed; npm install --include=optional brings it");
    const mac = 'data:text/javascript,Object.defineProperty(process, "platform", { value: "darwin" })';
    const onMac = run(home, process.execPath, ["--import", mac, join(bin, "aether.js"), "cluster", "bootstrap"], env);
    expect(onMac.status).toBe(1);
    expect(onMac.stderr).toContain("local clusters need Linux");
  });
});
