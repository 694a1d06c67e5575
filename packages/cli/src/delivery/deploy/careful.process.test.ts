/** docs/guides/delivery/careful-updates.md on a real cluster: three members with volumes, which keep connections to each other. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";

const operator = new Operator("careful", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const meeting = join(operator.folder, "meeting");
const blueprint = join(operator.folder, "blueprint.toml");

/** Each member notes its start and its port in a shared folder, and keeps a connection to the only port of each other one. */
const member = `
const { MEETING, PORT, RELEASE } = process.env;
if (!fs.existsSync("data/id")) fs.writeFileSync("data/id", crypto.randomUUID());
const id = fs.readFileSync("data/id", "utf8");
const linked = new Set();
net.createServer((socket) => socket.on("error", () => {}).resume()).listen(PORT, () => {
  fs.appendFileSync(path.join(MEETING, "starts"), RELEASE + " ");
  fs.writeFileSync(path.join(MEETING, id + ".port"), PORT);
});
setInterval(() => {
  for (const name of fs.readdirSync(MEETING).filter((each) => each.endsWith(".port") && !linked.has(each))) {
    linked.add(name);
    const port = Number(fs.readFileSync(path.join(MEETING, name), "utf8"));
    net.connect(port, "127.0.0.1").on("error", () => {}).on("close", () => linked.delete(name)).resume();
  }
}, 500);
if (RELEASE === "bad") setTimeout(() => process.exit(3), 5000);
`;

/** A drain that waited for the peers would outlast the test. Only a service that another one uses is drained. */
function deploy(release: string, deployment: string, ...flags: readonly string[]) {
  const text = `name = "shop"
[[services]]
name = "db"
command = ["${process.execPath}", "-e", ${JSON.stringify(member)}]
instances = 3
min_available = 2
spread = "node"
spread_strict = true
cpu = 0.05
memory = "128MiB"
ports = [{ name = "sql", protocol = "tcp" }]
volumes = [{ name = "data", path = "data", size = "1MiB" }]
environment = { RELEASE = "${release}", MEETING = "${meeting}" }
deployment = { drain_timeout = "30m", websocket_drain_timeout = "30m", ${deployment} }
[[services]]
name = "web"
command = ["sleep", "900"]
cpu = 0.01
memory = "32MiB"
uses = ["db"]
deployment.healthy_for = "0s"
`;
  writeFileSync(blueprint, text);
  return operator.run("deploy", blueprint, ...flags);
}

const readStarts = (): string => readFileSync(join(meeting, "starts"), "utf8").trim();
const readDatabase = () => operator.json<WorkloadShown>("workload", "show", "shop/db");
const oneLine = ({ stdout, stderr }: { stdout: string; stderr: string }): string => (stderr + stdout).replaceAll(/\s+/g, " ");

beforeAll(async () => {
  mkdirSync(meeting);
  await operator.succeed("cluster", "bootstrap", "--config", operator.file);
  await operator.succeed("cluster", "scale", "--agents", "3");
  expectExit(await deploy("one", 'healthy_for = "0s"'), exit.done);
}, 240_000);
afterAll(() => operator.dispose());

describe("three instances with volumes", { timeout: 200_000 }, () => {
  it("lose only the first to a release that goes bad after it was ready", async () => {
    const deployed = await deploy("bad", 'healthy_for = "2m"');
    expectExit(deployed, exit.failed);
    expect(oneLine(deployed)).toMatch(
      /db\.0 is ready with release 2, and must stay so for 120 s.*was rolled back: db\.0 crashed/,
    );
    expect(readStarts()).toMatch(/^one one one (bad )+one$/);
  });

  it("wait at a gate after the first, until a person promotes the release", async () => {
    const deployed = await deploy("two", 'healthy_for = "1s", gate = true');
    expectExit(deployed, exit.done);
    expect(deployed.stdout).toContain("aether app promote shop/db.3");
    const status = await operator.succeed("app", "status", "db.3");
    expect(oneLine(status)).toMatch(/db\.0 runs release 3.*db\.1 still has release 1.*db\.2 still has release 1/);
    expect(readStarts()).toMatch(/ one two$/);
    const promoted = await operator.succeed("app", "promote", "db.3");
    expect(promoted.stdout).toContain("release 3 of db is complete");
    expect(readStarts()).toMatch(/ one two two two$/);
  });

  it("hold the second drain, which says so before it begins, while it waits, and in the node's status", async () => {
    const [first = "", second = ""] = (await readDatabase()).instances.map(({ node }) => node);
    await operator.succeed("node", "drain", first, "--keep-volumes", "--yes");
    const why = "shop/db has min_available = 2, and would be left with 1 ready";
    const planned = await operator.succeed("node", "drain", second, "--keep-volumes", "--dry-run");
    expect(oneLine(planned)).toContain(why);
    const draining = operator.begin(["node", "drain", second, "--keep-volumes", "--yes", "--timeout", "3m"]);
    await draining.sees(`waits: ${why}`);
    await expect.poll(async () => oneLine(await operator.run("node", "show", second)), { timeout: 60_000 }).toContain(why);
    expect((await readDatabase()).ready).toBe(2);
    await operator.succeed("node", "undrain", first);
    expectExit(await draining.ended, exit.done);
    expect((await readDatabase()).ready).toBe(2);
  });
});
