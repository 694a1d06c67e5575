import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Template } from "@aether/core/workload-spec/spec";
import { afterEach, describe, expect, it } from "vitest";
import { textIn } from "../telemetry/reading.ts";
import { accountOf, lackOfUser } from "./account.ts";
import { Launcher } from "./launcher.ts";
import { ProcessRuntime } from "./process.ts";
import type { Inputs, Task } from "./runtime.ts";
import { dataDirOf, disposeTask, noInputs, taskOf } from "./testing/task.ts";

let task: Task;
afterEach(() => disposeTask(task));

const runtime = (): ProcessRuntime => new ProcessRuntime(new Launcher(dataDirOf(task)));
const script = (line: string): Partial<Template> => ({ command: ["sh", "-c", line] });

/** Resolves with the log. */
async function run(inputs: Partial<Inputs> = {}): Promise<string> {
  const processes = runtime();
  await processes.prepare(task);
  await processes.start(task, { ...noInputs, ...inputs });
  const seen = await processes.observe(task);
  if (seen.state === "running") await seen.exited;
  return textIn(join(task.folder, "output.log"));
}

function fileAt(path: string): Inputs["files"] {
  const source = join(task.folder, "file-0");
  writeFileSync(source, "text\n");
  return [{ path, source, mode: 0o600 }];
}

it("a restart writes no file through a link that the run before has left", async () => {
  task = taskOf(script("cat etc/conf; rm -r etc; ln -s ../other etc"));
  mkdirSync(join(task.folder, "other"));
  await run({ files: fileAt("etc/conf") });
  expect([await run({ files: fileAt("etc/conf") }), readdirSync(join(task.folder, "other"))]).toEqual(["text\ntext\n", []]);
});

it("a working folder that is deeper than the longest path is removed", async () => {
  task = taskOf(script(`mkdir -p ${`${"d".repeat(200)}/`.repeat(25)}`));
  expect(await run()).toBe("");
  await runtime().remove(task);
  expect(existsSync(join(task.folder, "work"))).toBe(false);
});

it("init runs before the command until it has made its file", async () => {
  const init = { command: ["sh", "-c", 'echo "$0"; touch "it\'s made"', "init $x"], creates: "${instance:folder}/it's made" };
  task = taskOf({ ...script("echo command"), init, references: true });
  await run();
  expect(await run()).toBe("init $x\ncommand\ncommand\n");
});

it.each([
  ["echo full; exit 3", "full\naether: init has failed with exit code 3\n", 3],
  ["true", 'aether: init has not made x; correct "creates"\n', 1],
])("the init %j fails the start", async (line, log, code) => {
  task = taskOf({ ...script("echo command"), init: { command: ["sh", "-c", line], creates: "x" } });
  expect([await run(), await runtime().observe(task)]).toMatchObject([log, { exit: { code } }]);
});

const canSwitch = process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status === 0;

describe.skipIf(!canSwitch)(`as another user${canSwitch ? "" : " (skipped: it needs root and mount namespaces)"}`, () => {
  const account = { name: null, uid: 54_321, gid: 54_322 };

  it("a process owns its folder, files, artifact and volume, and cannot enter the agent's folder", async () => {
    const volumes = [{ name: "data", path: "var/data", sizeBytes: 0, driver: "folder" as const }];
    task = taskOf({ command: [], artifact: { digest: "d", name: "app" }, volumes }, { account });
    const [path, app] = [join(dataDirOf(task), "it's data"), join(dataDirOf(task), "app")];
    execFileSync("install", ["-D", "-m600", "/dev/null", join(path, "old")]);
    const lines = 'id -u; id -G; touch ~/new etc/new; cat ~/etc/conf >>var/data/old; [ -x "$AGENT" ] || echo "$A" >/dev/stderr';
    writeFileSync(app, `#!/bin/sh\n${lines}`, { mode: 0o555 });
    task = { ...task, artifacts: { d: app }, volumes: { data: { type: "folder", path } } };
    const environment = { A: "'$(x)\n ü", AGENT: dataDirOf(task) };
    expect(await run({ files: fileAt("etc/conf"), environment })).toBe(`54321\n54322\n${environment.A}\n`);
    await runtime().remove(task);
    expect(textIn(join(path, "old"))).toBe("text\n");
  });

  it.each([{}, { terminal: { name: "xterm", columns: 80, rows: 24 } }])("so does exec, whatever its PATH: %j", async (how) => {
    task = taskOf(script(":"), { account });
    await run();
    const inputs = { ...noInputs, environment: { PATH: "/nowhere" } };
    const { stdout } = await runtime().exec(task, inputs, { command: ["/usr/bin/id", "-u"], ...how });
    expect((await text(stdout)).trim()).toBe("54321");
  });

  it("a process owns what is unpacked, and its volume replaces the archive's folder", async () => {
    const volumes = [{ name: "data", path: "data", sizeBytes: 0, driver: "folder" as const }];
    const artifact = { digest: "d", name: "app.tar" };
    task = taskOf({ ...script("touch lib/a lib/b; ls . data lib"), artifact, unpack: true, volumes }, { account });
    const cwd = dataDirOf(task);
    execFileSync("sh", ["-c", "mkdir lib data volume; touch lib/a data/old; tar cf app.tar lib data"], { cwd });
    task = { ...task, artifacts: { d: join(cwd, "app.tar") }, volumes: { data: { type: "folder", path: join(cwd, "volume") } } };
    expect(await run()).toBe(".:\napp.tar\ndata\nlib\n\ndata:\n\nlib:\na\nb\n");
  });

  it("a child of root that drops privileges reaches its files and its volume", async () => {
    const volumes = [{ name: "data", path: "data", sizeBytes: 0, driver: "folder" as const, mode: 0o755 }];
    const command = ["setpriv", "--reuid=54321", "ls", "-d", "${instance:folder}/etc/conf", "${volumes:data}/."];
    task = taskOf({ command, references: true, volumes }, { isOpen: true });
    task = { ...task, volumes: { data: { type: "folder", path: join(dataDirOf(task), "volume") } } };
    mkdirSync(join(dataDirOf(task), "volume"));
    expect(await run({ files: fileAt("etc/conf") })).toMatch(/^\S+volume-data\/\.\n\S+work\/etc\/conf\n$/);
  });

  it("a port below 1024 brings the one capability that it takes", async () => {
    const ports = [{ name: "web", protocol: "http" as const, host: 80 }];
    task = taskOf({ ...script("grep -E 'CapEff|NoNewPrivs' /proc/self/status"), ports }, { account });
    expect(await run()).toMatch(/^CapEff:\s0+400\nNoNewPrivs:\s1\n$/);
  });

  it("users are found by name or number", async () => {
    task = taskOf();
    expect([await accountOf("54321:54322"), await accountOf("root")]).toEqual([account, undefined]);
    expect([await lackOfUser("nobody"), await lackOfUser("no-such")]).toEqual([null, "the node has no user no-such"]);
  });
});
