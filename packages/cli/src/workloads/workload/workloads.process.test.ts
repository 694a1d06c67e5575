/** Workloads on a real cluster of three members with agents. The happy path is docs/guides/workloads/workloads.md, typed by pages.process.test.ts. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { Operator, type Ended } from "../../testing/operator.ts";

const fixtures = join(import.meta.dirname, "../../../../../fixtures");
const fixture = (path: string): string => readFileSync(join(fixtures, path), "utf8");
const operator = new Operator("local", fixture("clusters/start.toml"));
const hello = fixture("workloads/hello.toml");
const soon = { timeout: 60_000, interval: 200 };

async function aether(line: string, code = 0): Promise<Ended> {
  const ended = await operator.run(...line.split(" "));
  expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
  return ended;
}
function write(name: string, text: string): string {
  writeFileSync(join(operator.folder, name), text);
  return join(operator.folder, name);
}
const run = (name: string, text: string, code = 0): Promise<Ended> => aether(`run ${write(`${name}.toml`, text)}`, code);
const show = (name: string): Promise<WorkloadShown> => operator.json("workload", "show", name);
const get = async (url: string | null): Promise<string> => (await fetch(url ?? "")).text();
const lastLine = ({ stdout }: Ended): string => stdout.trimEnd().split("\n").at(-1) ?? "";

async function killAgent(node: string | null): Promise<void> {
  const target = operator.instances("agent-instances").find(({ name }) => name === node)!.process!;
  signalProcess(target, "SIGKILL");
  await awaitEnd(target, 10_000);
}

beforeAll(() => aether(`cluster bootstrap --config ${operator.file}`), 200_000);
afterAll(async () => {
  await operator.run("cluster", "destroy", "--yes", "--volumes");
  await operator.dispose();
}, 120_000);

const hasNginx = spawnSync("nginx", ["-v"]).status === 0;

describe("workloads", { timeout: 180_000 }, () => {
  it.skipIf(!hasNginx)("the manual's nginx serves a folder, and its workers read no secret (skipped without nginx)", async () => {
    const [, example = ""] = /with nginx\n[^]*?```toml\n([^`]+)/.exec(fixture("../docs/guides/workloads/artifacts.md")) ?? [];
    mkdirSync(join(operator.folder, "site/public"), { recursive: true });
    write("site/public/index.html", "home");
    write(".env", "ADDRESS=http://${instance:host}:${ports:http}/\r\n");
    await aether(`secret set site-key @${write("key", "hush")}`);
    const text = `env_file = ".env"\n${example}
      [[files]]\npath = "public/a/key"\ncontent = "\${secrets:site-key}"
      [[files]]\npath = "public/a/port"\ncontent = "\${ports:http}"
      [init]\ncommand = "echo $ADDRESS >public/address"`;
    const url = new URL(lastLine(await run("site", text)));
    const pages = await Promise.all(["", "a/port", "address"].map((path) => get(url.href + path)));
    expect(pages).toEqual(["home", url.port, `${url.href}\n`]);
    expect(await get(`${url.href}a/key`)).toContain(process.getuid?.() === 0 ? "403 Forbidden" : "hush");
    expect((await aether("exec site -- cat public/a/key")).stdout).toBe("hush");
    expect((await run("site", text)).stderr).toContain("site is unchanged");
    await aether("workload remove site --yes");
  });

  it("are not ready while their init runs, and no check ends it", async () => {
    const check = 'health = { command = "test -e made", grace = "0s", interval = "1s", failures = 1 }';
    const [slow, failing] = await Promise.all([
      run("slow", `command = ["sleep", "600"]\ninit.command = "sleep 3; touch made"\n${check}`),
      run("failing", 'command = ["sleep", "600"]\ninit.command = "sleep 3; echo no room; exit 3"\nrestart.when = "never"', 1),
    ]);
    expect(slow.stderr).not.toContain("restarting");
    expect(failing.stderr).toContain("aether: init has failed with exit code 3");
    expect(failing.stderr).not.toContain("1 of 1 ready");
    expect(lastLine(await run("failing", 'command = ["sleep", "600"]\ninit.command = "true"\nports = [{}]'))).toMatch(/^http/);
    expect((await aether("workload remove slow failin", 3)).stderr).toContain("did you mean failing?");
    expect((await show("slow")).state).toBe("running");
    expect((await aether("workload remove slow failing")).stdout).toMatch(/^slow is removed.*\nfailing is removed/);
  });

  it("show what they use", async () => {
    const script =
      'fs.writeFileSync("f", Buffer.alloc(8 << 20, 1)); held = Buffer.alloc(100 << 20, 1); setInterval(() => crypto.hash("md5", held), 1000)';
    await run("hog", `command = ${JSON.stringify([process.execPath, "-e", script])}\nmemory = "300MiB"`);
    const within = (from: number, to: number) => expect.toSatisfy((value: number) => value >= from && value < to) as number;
    const usage = {
      cpuMillis: within(10, 1_200),
      memoryBytes: within(100 << 20, 200 << 20),
      diskBytes: within(8 << 20, 9 << 20),
    };
    await expect
      .poll(() => operator.json("workload", "top", "hog"), soon)
      .toMatchObject({ instances: [{ name: "hog.0", restarts: 0, usage }] });
    const { node } = await show("hog");
    const figures = String.raw`\d\.\d\d +1\d\d(\.\d)? MiB +8(\.\d)? MiB`;
    expect((await aether(`workload top --node ${node} --sort memory`)).stdout).toMatch(
      new RegExp(`^INSTANCE.*\nhog.0 +${node} +running +${figures} +0 `),
    );
    expect((await aether("workload show hog")).stdout).toMatch(new RegExp(`^hog.0 +${figures}$`, "m"));
    await aether("workload remove hog --detach");
  });

  it("run on the winner, and an update replaces them", async () => {
    const first = await run("hello", hello);
    const [, winner] = /hello\.0: (n\d) won auction \d+-\d+ with \d+/.exec(first.stderr) ?? [];
    expect(await get(lastLine(first))).toBe(`Hello from hello.0 on ${winner}\n`);
    expect(await operator.json("workload", "auction", "show", "hello")).toMatchObject({ winner, formula: 2 });
    const changed = write("hello.toml", hello.replace('"Hello"', '"Moin"'));
    expect(await operator.json("run", changed, "--dry-run")).toMatchObject({ changes: ["environment"] });
    expect(await get(lastLine(first))).toMatch(/^Hello/);
    const address = lastLine(await aether(`run ${changed}`));
    expect(await get(address)).toMatch(/^Moin/);
    expect(await show("hello")).toMatchObject({
      state: "running",
      revision: 2,
      waiting: null,
      instances: [{ state: "running", address }],
    });
    expect((await aether("__complete workload he")).stdout).toBe("hello\n");
    expect((await aether("workload stop helo", 3)).stderr).toContain("did you mean hello?");
    expect((await aether("workload stop hello.7", 3)).stderr).toMatch(/no instance 7\n.*see: aether workload show hello/);
  });

  it("run on while a change cannot start, and taking it back restarts nothing", async () => {
    const text = 'command = "exec sleep 600"\ncpu = 0.01\nvolumes = [{ name = "data", path = "data", size = "8MiB" }]\n';
    await run("keeper", text);
    const placement = (await show("keeper")).instances[0]?.placement;
    const huge = write("keeper.toml", `${text}memory = "900GiB"`);
    expect((await aether(`run ${huge} --dry-run`)).stderr).toMatch(
      /keeper would wait: .*memory.*1 instance would run on unchanged/,
    );
    expect((await aether(`run ${huge}`, 5)).stderr).toMatch(/memory: .* short by[^]*run on unchanged/);
    await aether(`secret set keeper-key @${write("keeper-key", "hush")}`);
    const withSecret = (field: string): string => `${text}environment.KEY = "\${secrets:keeper-key${field}}"`;
    expect((await run("keeper", withSecret("#missing"), 5)).stderr).toMatch(
      /keeper\.0 runs on, because n\d cannot load revision 3/,
    );
    await run("keeper", text);
    expect(await show("keeper")).toMatchObject({ revision: 4, instances: [{ placement, ready: true, restarts: 0 }] });
    await run("keeper", `${withSecret("")}\nartifact = ${JSON.stringify(write("keeper.txt", "loaded"))}`);
    expect((await aether("exec keeper -- printenv KEY")).stdout).toBe("hush\n");
    expect((await aether("exec keeper -- cat keeper.txt")).stdout).toBe("loaded");
    expect((await aether("cluster history volume/keeper.0.data")).stdout).toContain("VolumePathsRecorded");
    const blueprint = write("big.toml", `name = "big"\n[[services]]\nname = "big"\n${text}memory = "900GiB"`);
    expect((await aether(`deploy ${blueprint} --dry-run`)).stderr).toMatch(/big would wait: .*memory/);
    await aether("workload remove keeper --detach");
  });

  it("are shown by a dry run, with a warning of what is probably not meant", async () => {
    const text = 'command = "sleep 9"\nuses = ["helo"]\n[environment]\nA = "${secrets:no/such}"\nreplicas = 3';
    const { stdout, stderr } = await aether(`run ${write("slipped.toml", text)} --dry-run`);
    expect(stdout).toMatch(/^instances +1$[^]*^ +replicas=3$/m);
    expect(stderr).toMatch(/replicas stands in environment.*\n.*no secret no\/such.*\n.*did you mean hello\?/);
  });

  it("that are alive and not ready say why, and run on", async () => {
    const check = '[readiness]\ncommand = "echo no database >&2; exit 2"\ninterval = "200ms"\ngrace = "0s"\nfailures = 1';
    const why = "its readiness check failed: the command exited with code 2: no database";
    expect((await run("unready", `command = "exec sleep 600"\ncpu = 0.01\n${check}`, 5)).stderr).toContain(
      `is not ready: ${why}`,
    );
    expect(await show("unready")).toMatchObject({ ready: 0, instances: [{ state: "running", restarts: 0, message: why }] });
    expect((await aether("workload history unready")).stdout).toContain("no database");
    await aether("workload remove unready --purge --yes");
  });

  it("wait with their reasons, until a node fits", async () => {
    const { stderr } = await run("picky", 'type = "job"\ncommand = ["true"]\nconstraints.classes = ["gpu"]', 5);
    expect(stderr).toMatch(/class: 3 nodes do not match\nit is tried again/);
    const watch = operator.begin(["workload", "list", "--watch"]);
    try {
      await expect.poll(() => watch.stdout(), soon).toMatch(/added +picky +waiting/);
      await aether("node label n2 --class gpu");
      await expect.poll(() => watch.stdout(), soon).toMatch(/changed +picky +succeeded .* n2/);
    } finally {
      watch.process.kill();
    }
  });

  it("that lack a secret say where it belongs", async () => {
    expect((await run("shy", 'command = "true"\nenvironment.A = "${secrets:a}"', 5)).stderr).toContain(
      "hint: put the file on a node",
    );
    await aether("workload remove shy --purge");
  });

  it("that crash end the command with the cause and the log, and their update goes no further", async () => {
    await run("crash", 'command = ["sleep", "600"]\nreplicas = 2');
    expect(
      (await run("crash", 'command = "sleep 0.2; echo no database >&2; exit 3"\nreplicas = 2\n[[ports]]', 1)).stderr,
    ).toMatch(/keeps ending .*code 3.*\n {2}\| no database/);
    expect((await show("crash")).instances).toMatchObject([{ revision: 2 }, { revision: 1, ready: true }]);
    await run("crash", 'command = ["sleep", "601"]\nreplicas = 2');
    await aether("workload remove crash --purge");
    await aether("workload show crash", 3);
  });

  it("keep a volume from run to run, and lose it only when that is confirmed", async () => {
    write("count.sh", '#!/bin/sh\necho x >> data/runs; echo "run $(wc -l < data/runs)"\n');
    const job = 'type = "job"\nartifact = "./count.sh"\nvolumes = [{ name = "data", path = "data", size = "1MiB" }]';
    expect((await run("count", job)).stdout).toContain("| run 1");
    expect((await run("count", job)).stdout).toContain("| run 2");
    await aether("workload remove count --volumes", 4);
    await aether("workload remove count");
    await aether("workload recover count");
    expect((await aether("workload start count")).stdout).toContain("| run 3");
    await aether("workload remove count --volumes --yes");
    expect((await run("count", job)).stdout).toContain("| run 1");
  });

  it("with a schedule list their last outcome, and a restore shows in their history", async () => {
    const { index } = await operator.json<{ index: number }>("workload", "list");
    await run("yearly", 'schedule = "0 0 29 2 *"\ncommand = "exit 3"');
    await aether("workload restart yearly", 1);
    expect((await aether("workload list")).stdout).toMatch(/LAST RUN[^]*\nyearly .*scheduled +failed/);
    await aether(`backup restore --at-index ${index} --only workload/yearly --yes`);
    expect((await aether("workload history yearly")).stdout).toContain("changed by a restore, by admin");
  });

  it("keep their volume's member in the cluster, and a restore's plan warns of a volume that was deleted", async () => {
    await run(
      "held",
      'type = "job"\ncommand = "true"\nconstraints.nodes = ["n3"]\nvolumes = [{ name = "v", path = "v", size = "1MiB" }]',
    );
    expect((await aether("cluster scale --nodes 2", 4)).stderr).toContain("only n3 has the data");
    const { index } = await operator.json<{ index: number }>("workload", "remove", "held", "--purge", "--volumes", "--yes");
    expect((await aether(`backup restore --at-index ${index - 1} --dry-run`)).stdout).toContain("! volume held.0.v");
  });

  it("leave a node that drains", async () => {
    await run("hello-daemon", fixture("workloads/hello-daemon.toml"));
    const { node } = await show("hello");
    expect((await aether(`node show ${node}`)).stdout).toMatch(/reserved +cpu 0\.6, memory 160 MiB[^]*\nhello\.0 +running/);
    await run("pinned", `command = ["sleep", "600"]\nsingleton = true\nconstraints.nodes = ["${node}"]`);
    expect(await operator.run("node", "drain", `${node}`)).toMatchObject({
      code: 4,
      stderr: expect.stringContaining("add --yes"),
    });
    const { stderr } = await aether(`node drain ${node} --yes`);
    expect(stderr).toContain("warning: pinned.0 stops and stays down, since no other node is known to fit");
    await aether("workload remove pinned --purge");
    const moved = await show("hello");
    expect(stderr).toContain(`hello.0 moved to ${moved.node}`);
    expect(stderr).toContain(`hello-daemon.${node} stopped`);
    expect(await get(moved.address)).toContain(`on ${moved.node}`);
    expect(await operator.json("node", "show", node!)).toMatchObject({ instances: [], reserved: { memoryBytes: 0 } });
    await aether(`node undrain ${node}`);
  });

  it("outlive their agent, whose successor can stop them", async () => {
    const { node, address } = await show("hello");
    await killAgent(node);
    expect(await get(address)).toContain(`on ${node}`);
    await aether("cluster start");
    await aether("workload stop hello");
    await expect.poll(() => get(address).catch(() => "gone"), soon).toBe("gone");
  });

  it("run once for each due time while the leader is killed", async () => {
    const record = join(operator.folder, "due-times");
    const times = (): number[] =>
      existsSync(record) ? readFileSync(record, "utf8").split("\n").slice(0, -1).map(Date.parse) : [];
    // Counted before the schedule exists, whose own state changes each second.
    await expect.poll(() => operator.json("cluster", "status"), soon).toMatchObject({ workloads: { stopped: 1, succeeded: 2 } });
    await run("tick", `schedule = "* * * * * *"\ncommand = 'echo $AETHER_DUE_AT >> ${record}'`);
    await expect.poll(() => times().length, soon).toBeGreaterThan(0);
    const status = await operator.json<{ leader: string }>("cluster", "status");
    await operator.killMember(status.leader);
    await expect.poll(() => times().at(-1), soon).toBeGreaterThan(Date.now() + 2_000);
    const ran = times();
    expect(ran).toEqual(ran.map((_, at) => ran[0]! + at * 1_000));
  });
});
