/**
 * The handbook's chapters on releases, pipelines and git, on a local cluster. Its nodes run no containers, so a blueprint stands for the
 * Compose file. The steps build on each other.
 */
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { startCiSystem } from "@aether/node/internal/identity/login/testing/ci-system";
import { serveGit, type GitServer } from "@aether/store/internal/git/testing/git-server";
import { startProgram } from "@aether/system/internal/start-program";
import { exit } from "../../base/terminal/failure.ts";
import { ManualPage } from "../../testing/manual-page.ts";
import { Operator } from "../../testing/operator.ts";
import { extend, fillIn, Reader, type Placeholders } from "../../testing/reader.ts";

const releases = new ManualPage("handbook/releases.md");
const pipelines = new ManualPage("handbook/pipelines.md");
const git = new ManualPage("handbook/git.md");
const why = new ManualPage("handbook/why.md");

const shopFolder = join(import.meta.dirname, "../../../../../fixtures/applications/shop");
const long = { timeout: 400_000 };
const project = { "compose.yaml": "blueprint.toml" };
/** A release of a blueprint also shows its version. */
const versions = { "2, after": "2 (shop.mjs), after", "1        2": "1 (shop.mjs) 2 (shop.mjs)" };

const blueprint = (release: string, fault = "none"): string => `name = "shop"
deployment = { healthy_for = "1s", evaluate_every = "1s" }
[[services]]
name = "web"
artifact = "./shop.mjs"
command = ["node", "shop.mjs"]
instances = 1
cpu = 0.1
memory = "128MiB"
environment = { RELEASE = "${release}", FAULT = "${fault}" }
routes = [{ path = "/" }]
`;

let operator: Operator;
let reader: Reader;
let url = "";

const visit = async (): Promise<string> => (await fetch(url)).text();
const countInstances = async (): Promise<number> =>
  (await operator.json<WorkloadShown>("workload", "show", "web")).instances.filter(({ ready }) => ready).length;

function deployShop(): void {
  beforeAll(async () => {
    operator = new Operator("shop", clusterFileTemplate({ provider: "local", name: "shop" }));
    reader = new Reader(operator);
    reader.edit("cluster.toml", "size = 3", "size = 1");
    copyFileSync(join(shopFolder, "shop.mjs"), join(reader.folder, "shop.mjs"));
    reader.write("blueprint.toml", blueprint("1"));
    url = await reader.run("aether cluster bootstrap >&2; aether deploy | tail -n 1");
  }, long.timeout);
  afterAll(() => operator.dispose(), 120_000);
}

describe("releases.md", long, () => {
  deployShop();

  it("tries a canary, and promotes it", async () => {
    reader.write("blueprint.toml", blueprint("2"));
    await reader.type(releases.command("aether deploy compose.yaml --strategy canary"), project);
    await reader.type(releases.command("aether app status"), versions);
    await reader.typeAll(releases.block("aether app promote"), { "https://shop.example.com/": url });
    expect(await visit()).toContain("shop 2");
  });

  it("shows why a canary has failed", async () => {
    const visitors = startProgram(process.execPath, [join(shopFolder, "traffic.mjs"), url, "400", "300"], {});
    onTestFinished(() => void visitors.child.kill());
    reader.write("blueprint.toml", blueprint("3", "errors"));
    await reader.type(releases.command("aether deploy compose.yaml --strategy canary --wait"), project);
    const [deployment, log] = await reader.typeAll(releases.block("aether app deployment show"));
    expect(deployment).toContain("release 3 of web was rolled back");
    expect(log).toContain("shop 3 listens");
  });

  it("deploys a change at once", async () => {
    reader.write("blueprint.toml", blueprint("4"));
    await reader.type(releases.command("aether deploy compose.yaml --dry-run"), project);
    expect(await visit()).toContain("shop 2");
    await reader.type(releases.command("aether deploy compose.yaml --wait"), project);
    expect(await visit()).toContain("shop 4");
  });

  it("goes back", async () => {
    expect(await reader.type(releases.command("aether app history"))).toMatch(/web\.3 .*rolled-back.*web\.4 .*completed/s);
    await reader.type(releases.command("aether app rollback shop"));
    expect(await visit()).toContain("shop 2");
    await reader.type(releases.command("aether app rollback web"));
    expect(await visit()).toContain("shop 1");
  });

  it("runs more instances", async () => {
    await reader.type(releases.command("aether app scale"));
    await expect.poll(countInstances, { interval: 1_000 }).toBe(3);
  });

  it("leaves the logs that why.md reads", async () => {
    expect(await reader.watch(why.command("aether logs shop/web --follow"), /listens/)).toContain("shop 1 listens");
    const found = await reader.type(why.command("aether logs shop/ --since"), { error: "'SHOP 3'" });
    expect(found.match(/shop \d listens/g)).toEqual(["shop 3 listens"]);
    expect(await reader.type(why.command("aether node logs"), { n2: "n1" })).not.toBe("");
  });
});

function pipelinesChapter(): void {
  it("a job deploys without a stored key", async () => {
    const system = await startCiSystem();
    onTestFinished(() => system.close());
    const issuer = { "https://token.actions.githubusercontent.com": system.issuer };
    const trusted = await reader.type(pipelines.command("aether operator trust set"), issuer);
    const [, address = "", pin = ""] =
      /aether login (\S+) --pin (\S+) --ci --rule shop/.exec(trusted) ?? expect.unreachable(trusted);
    Object.assign(operator.env, system.jobEnvironment());
    reader.write("blueprint.toml", blueprint("${env:TAG}"));
    const commit = await reader.run("git init -q; git commit -qm Shop --allow-empty; git rev-parse --short HEAD");

    const job = [
      pipelines.command("export TAG"),
      pipelines.command("export AETHER_HOME"),
      pipelines.command("trap"),
      pipelines.command("aether login"),
      pipelines.command("aether deploy"),
    ];
    const script = job.map(({ text }) => text).join("\n");
    await reader.run(fillIn(script, { ...project, "192.0.2.1:7400": address, "0f1e2d3c4b5a69788796a5b4c3d2e1f0": pin }));
    expect(await visit()).toContain(`shop ${commit}`);
    reader.write("blueprint.toml", blueprint("1"));
    await reader.run("rm -r .git; aether deploy");
  });

  it("one job saves a plan, and another applies it", async () => {
    reader.write("live/idle.toml", 'command = ["true"]\nreplicas = 0\n');
    await reader.run(pipelines.script("aether diff"));
    expect(await reader.run("aether workload list")).toContain("idle");
    await reader.run("aether diff live/ --owner ci --prune");
    await reader.run("aether fleet owner remove workload/idle --yes; aether workload remove idle --purge --yes");
  });
}

function gitChapter(): void {
  const file = "live/application-shop.toml";
  const ofThisRun = { "of 14 objects": "of …", "2026-11-21 11:45:00 UTC, in entry 5120": "…", "3f9c1e5a77c0": "…" };
  let repository: Placeholders = {};
  let server: GitServer;
  afterAll(() => server.close());

  it("the cluster follows its exported files", async () => {
    await reader.run(`echo t0ken >token
git init -q --bare --initial-branch main served/ops/fleet.git; git clone -q served/ops/fleet.git fleet`);
    server = await serveGit(join(reader.folder, "served"), { tls: true, user: "aether", token: "t0ken" });
    repository = { "https://git.example.org/": server.url };
    reader.write("ca.pem", server.ca);
    reader.folder = join(reader.folder, "fleet");
    await reader.typeAll(git.block("aether export"));
    await reader.type(extend(git.command("aether git add"), "--ca ../ca.pem"), repository);
  });

  it("a push changes the cluster, and a revert takes that back", async () => {
    await reader.typeAll(git.block("$EDITOR"), { $EDITOR: "sed -i 's/^instances = 1/instances = 2/'" });
    await expect.poll(countInstances, { interval: 1_000 }).toBe(2);
    await reader.type(git.command("aether git status"), { ...repository, ...ofThisRun });
    const [events, plan] = await reader.typeAll(git.block("aether events"));
    expect(events).toContain("Give web more instances");
    expect(plan).toContain("no changes");

    await reader.typeAll(git.block("git revert"));
    await reader.run("aether git sync");
    await expect.poll(countInstances, { interval: 1_000 }).toBe(1);
  });

  it("a change by hand is refused until the source is suspended, and is then kept", async () => {
    await reader.run("mkdir ~/hotfix; cp -r live/. ~/hotfix");
    reader.write("../hotfix/blueprint.toml", reader.read(file).replace("instances = 1", "instances = 3"));
    await reader.type({ ...git.command("aether deploy ~/hotfix"), exitCode: exit.rejected });
    await reader.type(git.command("aether git suspend"));
    const [, status] = await reader.typeAll(git.block("aether deploy ~/hotfix"));
    expect(status).toMatch(/drift .*shop/s);
    await reader.typeAll(git.block("aether git patch"));
    expect(reader.read(file)).toContain("instances = 3");
    await reader.type(git.command("aether git resume"));
    expect(await reader.run("aether git sync >&2; aether git status")).toMatch(/healthy.*incident 42.*drift +none/s);
    await expect.poll(countInstances, { interval: 1_000 }).toBe(3);
  });
}

describe("pipelines.md and git.md", long, () => {
  deployShop();
  beforeAll(() => reader.write(".gitconfig", "[user]\nname = Ada\nemail = ada@example.org\n"));
  pipelinesChapter();
  gitChapter();
});
