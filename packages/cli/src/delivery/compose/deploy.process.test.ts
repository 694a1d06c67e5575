/** On a real cluster. Its node need not run containers: what counts is what the cluster is given. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { processorName } from "@aether/core/internal/workloads/spec/processors";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import {
  hasRegistry,
  pushArchive,
  registryLogin,
  startRegistry,
  withPassword,
} from "@aether/node/internal/testing/image-registry";
import { Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { expectExit } from "../../testing/expect-exit.ts";
import { saveImage } from "../../testing/image-archive.ts";
import { Operator } from "../../testing/operator.ts";
import { projectWith } from "./testing/folder.ts";

const operator = new Operator("local", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
afterAll(() => operator.dispose());

const compose = `services:
  web:
    build: web
    command: --verbose
    volumes: [./html:/www:ro]
    secrets: [token]
    logging: { driver: syslog }
    environment: { DB_PASSWORD: hush }
secrets:
  token: { file: token.txt }
`;

async function aether(code: number, ...words: readonly string[]): Promise<string> {
  const ended = await operator.run(...words);
  expectExit(ended, code);
  return ended.stdout + ended.stderr;
}

it(
  "a Compose project is built, uploaded and deployed, and its imported blueprint is the same release",
  { timeout: 400_000 },
  async () => {
    const folder = projectWith({
      "compose.yaml": compose,
      "web/Dockerfile": "",
      "html/index.html": "hello",
      "token.txt": "first",
    });
    const file = join(folder, "compose.yaml");
    const blueprint = join(folder, "blueprint.toml");
    const engine = join(operator.folder, "engine");
    saveImage(`${engine}.tar`, processorName(process.arch));
    writeFileSync(engine, '#!/bin/sh\ncase $1 in save) cp "$0.tar" "${2#--output=}";; esac\n', { mode: 0o755 });
    operator.env["AETHER_BUILD_ENGINE"] = engine;
    expectExit(await operator.bootstrap(), 0);

    // The secrets are not set yet, but the deployment would set them.
    const dryRun = await aether(0, "deploy", file, "--dry-run");
    expect(dryRun).toContain("./html is uploaded, and read-only at /www");
    expect(dryRun).not.toMatch(/has no secret|secret:/);
    expect(await operator.json("secret", "list")).toMatchObject({ secrets: [] });
    expect(await aether(0, "deploy", file, "--detach")).toContain("compose.yaml:7: services.web.logging is left out");
    const container = async () => {
      const { code, stdout } = await operator.run("workload", "show", "web-r1", "-o", "json");
      return code === 0 ? (JSON.parse(stdout) as WorkloadShown).spec.template : undefined;
    };
    await expect.poll(container, { timeout: 90_000, interval: 1_000 }).toMatchObject({
      image: { name: "web-image.tar" },
      processors: [processorName(process.arch)],
      container: { args: ["--verbose"], assets: [{ file: { name: "html.folder.tar" }, path: "/www" }] },
      files: [{ path: "/run/secrets/token", content: "${secrets:shop/token}" }],
    });

    const expectRevision = async (revision: number) =>
      expect(await operator.json("secret", "list")).toMatchObject({
        secrets: [
          { name: "shop/token", revision },
          { name: "shop/web.DB_PASSWORD", revision: 1 },
        ],
      });
    expect(await aether(0, "deploy", file, "--detach")).not.toMatch(/the secret|is uploaded/);
    writeFileSync(join(folder, "token.txt"), "second");
    expect(await aether(0, "deploy", file, "--dry-run")).toContain("shop/token would get a new value");
    await expectRevision(1);
    expect(await aether(0, "deploy", file, "--detach")).toContain("shop/token has a new value");
    await expectRevision(2);

    writeFileSync(join(folder, "by-hand.txt"), "by hand");
    await aether(0, "secret", "set", "shop/token", `@${join(folder, "by-hand.txt")}`);
    writeFileSync(join(folder, "token.txt"), "third");
    expect(await aether(0, "deploy", file, "--detach")).toContain("shop/token, which keeps its own");
    await expectRevision(3);

    expect(await aether(0, "import", "compose", folder)).toContain("aether secret import");
    const text = readFileSync(blueprint, "utf8");
    expect(await aether(4, "import", "compose", folder)).toContain("exists already");
    expect(readFileSync(blueprint, "utf8")).toBe(text);
    await aether(0, "deploy", blueprint, "--detach");
    expect(await operator.json("app", "history")).toMatchObject({ deployments: [{ id: "web.1" }] });
  },
);

it(
  "a project with Docker's socket is refused, and the command in the refusal lets it be deployed",
  { timeout: 200_000 },
  async () => {
    const image = `127.0.0.1:1/agent@sha256:${"0".repeat(64)}`;
    const service = `{ image: "${image}", volumes: ["/var/run/docker.sock:/var/run/docker.sock"] }`;
    const file = join(projectWith({ "compose.yaml": `name: monitor\nservices:\n  watcher: ${service}\n` }), "compose.yaml");
    const { stderr } = await operator.run("deploy", file, "--detach");
    expect(stderr).toContain("aether app access grant monitor --engine-socket");
    await aether(0, "app", "access", "grant", "monitor", "--engine-socket");
    await aether(0, "deploy", file, "--detach");
    expect(await aether(0, "app", "show", "monitor")).toContain("engine-socket");
    await aether(0, "app", "access", "revoke", "monitor", "--yes");
    expect(await operator.json("app", "access", "list")).toEqual({ grants: [] });
  },
);

it.skipIf(!hasRegistry())(
  "a member reads the settings of a private image, and its volume outlasts an image without it",
  { timeout: 200_000 },
  async () => {
    const folder = projectWith({ login: registryLogin });
    const archive = join(folder, "image.tar");
    const open = await startRegistry(folder);
    saveImage(archive, "amd64", { Volumes: { "/data": {} }, StopSignal: "SIGINT" });
    await pushArchive(open, "old", archive);
    saveImage(archive, "amd64");
    await pushArchive(open, "new", archive);
    await open.close();
    const registry = await startRegistry(folder, withPassword(folder));
    onTestFinished(() => registry.close());
    await aether(0, "secret", "set", `registries/${registry.host}`, `@${join(folder, "login")}`);
    const deploy = (image: string, ...flags: readonly string[]) => {
      writeFileSync(join(folder, "compose.yaml"), `name: wiki\nservices:\n  pages: { image: "${registry.host}/${image}" }\n`);
      return aether(0, "deploy", join(folder, "compose.yaml"), ...flags);
    };

    await deploy("old", "--detach");
    const template = async () => {
      const { code, stdout } = await operator.run("workload", "show", "pages", "-o", "json");
      return code === 0 ? (JSON.parse(stdout) as WorkloadShown).spec.template : undefined;
    };
    await expect.poll(template, { timeout: 30_000, interval: 1_000 }).toMatchObject({
      volumes: [{ name: "image-data", path: "/data" }],
      stop: { signal: "SIGINT" },
      processors: ["amd64"],
    });
    // The node need not run containers, so the first release may never complete.
    expect(await deploy("new", "--dry-run", "--replace")).toContain(
      "an earlier image of pages had VOLUME /data, so the volume image-data keeps it",
    );
  },
);

it.skipIf(!hasRegistry())(
  "apply, deploy and a git source make one release of a project, whose moved tag is listed",
  { timeout: 300_000 },
  async () => {
    const folder = projectWith({
      ".gitignore": ".env",
      ".env": "DB_PASS=first",
      "html/index.html": "hello",
      "conf/app.ini": "a=1",
    });
    const registry = await startRegistry(dirname(folder));
    onTestFinished(() => registry.close());
    const pushImage = async (StopSignal: string) => {
      const archive = join(dirname(folder), "image.tar");
      saveImage(archive, "amd64", { Volumes: { "/data": {} }, StopSignal });
      return (await pushArchive(registry, "blog", archive)).latest;
    };
    await pushImage("SIGINT");
    // No node has this label, so the release stays under way, whether or not the node could run its image.
    const nowhere = "x-aether: { constraints: { labels: { rack: none } } }";
    const keys = 'environment: { DB: "pg://blog:${DB_PASS}@db" }, volumes: [./html:/www:ro, ./conf:/conf]';
    const upstream = new Upstream(folder);
    upstream.commit("first", {
      "compose.yaml": `name: blog\nservices:\n  posts: { image: "${registry.host}/blog", ${keys}, ${nowhere} }\n`,
    });
    const file = join(folder, "compose.yaml");

    expect.soft(await aether(2, "diff", file, "--owner", "git:blog")).toContain("a variable that is not set");
    expect.soft(await aether(0, "apply", file, "--yes", "--detach")).toContain("the secret blog/DB_PASS is set");
    await aether(0, "diff", file);
    writeFileSync(join(folder, ".env"), "DB_PASS=second");
    expect.soft(await aether(2, "apply", file, "--replace", "--revision", "0".repeat(16))).toContain("does not cover");
    expect.soft(await aether(6, "diff", file, "--replace")).toContain("would get a new value");
    await aether(0, "deploy", file, "--detach", "--replace");
    // A new computer lacks .env. The password stays, so nothing is released.
    rmSync(join(folder, ".env"));
    expect.soft(await aether(0, "deploy", file, "--detach")).not.toMatch(/not set|new value/);
    await aether(0, "diff", file);
    await aether(0, "git", "add", folder, "--name", "blog", "--path", "compose.yaml", "--detach");
    const readStatus = async () => (await operator.run("git", "status", "-o", "json")).stdout;
    await expect.poll(readStatus, { timeout: 90_000, interval: 1_000 }).toMatch(/"(?:applied|refused|waiting)": ?\{/);
    expect(await readStatus()).toMatch(/"applied": ?\{/);
    await aether(0, "diff", file, "--owner", "git:blog");
    expect.soft((await aether(0, "app", "history")).match(/posts\.\d/g)).not.toContain("posts.3");

    expect.soft(await aether(0, "workload", "show", "posts")).toContain("/blog:latest@sha256:");
    // The registries of the other tests are gone, which fails the command after its list.
    const listMoved = async (): Promise<unknown> =>
      JSON.parse((await operator.run("workload", "image", "list", "--moved", "-o", "json")).stdout);
    expect.soft(await listMoved()).toMatchObject({ images: [] });
    const movedTo = await pushImage("SIGQUIT");
    expect(await listMoved()).toMatchObject({ images: [{ fullName: "blog/posts", tag: "latest", movedTo }] });
  },
);

it("a service that runs once completes its release, and the service that waits for it starts", { timeout: 200_000 }, async () => {
  const service = (name: string, keys: string) => `[[services]]\nname = "${name}"\ncpu = 0.05\nmemory = "32MiB"\n${keys}\n`;
  const init = service("init", 'command = ["true"]\nrestart.when = "on-failure"\nports = [{ name = "api" }]\nhealth = false');
  const worker = service("worker", 'command = ["sleep", "600"]\nuses = ["init"]');
  const folder = projectWith({ "blueprint.toml": `name = "once"\n${init}${worker}` });
  await aether(0, "cluster", "scale", "--agents", "1", "--yes");
  expect(await aether(0, "deploy", join(folder, "blueprint.toml"), "--wait")).toContain("release 1 of worker is complete");
});

it("Ctrl-C while an image is saved leaves no archive behind", { timeout: 200_000 }, async () => {
  const folder = projectWith({ "compose.yaml": "services: { slow: { build: . } }", Dockerfile: "" });
  const engine = join(operator.folder, "slow-engine");
  const save = 'echo layers >"${2#--output=}"; echo "$2 saving" >&2; exec sleep 20';
  writeFileSync(engine, `#!/bin/sh\ncase $1 in save) ${save};; esac\n`, { mode: 0o755 });
  const deploying = operator.begin(["deploy", join(folder, "compose.yaml")], { AETHER_BUILD_ENGINE: engine });
  await deploying.sees("saving");
  const archive = /--output=(\S+)/.exec(deploying.stderr())?.[1] ?? "";
  expect(existsSync(archive)).toBe(true);
  deploying.process.kill("SIGINT");
  expectExit(await deploying.ended, 130);
  expect(existsSync(dirname(archive))).toBe(false);
});
