import { execFileSync, spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { textIn } from "@aether/system/internal/read-or-empty";
import { afterEach, describe, expect, it, onTestFinished } from "vitest";
import { accountFor, resolveAccount, lackOfUser } from "./account.ts";
import { Launcher } from "./launcher.ts";
import { ProcessRuntime } from "./process.ts";
import { remount } from "./resolver-mounts.ts";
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
  // The Rust mkdir takes no such path at once.
  const half = `${"d".repeat(200)}/`.repeat(13);
  task = taskOf(script(`mkdir -p ${half} && cd ${half} && mkdir -p ${half}`));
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
    const path = join(dataDirOf(task), "it's data");
    const app = join(dataDirOf(task), "app");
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

  it("a device file that a backup has brought into its volume does not open", async ({ skip }) => {
    // Temporary folders may forbid devices themselves.
    const path = mkdtempSync("/opt/aether-test-");
    onTestFinished(() => rmSync(path, { recursive: true }));
    skip(
      spawnSync("sh", ["-ec", "mknod -m666 null c 1 3; cat null"], { cwd: path }).status !== 0,
      "no device file can be made here",
    );
    const volumes = [{ name: "data", path: "data", sizeBytes: 0, driver: "folder" as const }];
    task = taskOf({ ...script("cat data/null"), volumes }, { account });
    task = { ...task, volumes: { data: { type: "folder", path } } };
    expect(await run()).toContain("Permission denied");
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
    expect([await resolveAccount("54321:54322"), await resolveAccount("root")]).toEqual([account, undefined]);
    expect([await lackOfUser("nobody"), await lackOfUser("no-such")]).toEqual([null, "the node has no user no-such"]);
  });
});

describe.skipIf(!canSwitch)("a tenant's process", () => {
  async function tenantTask(tenant: string, line: string): Promise<Task> {
    const made = taskOf(script(line), { tenant });
    return { ...made, account: (await accountFor(made))! };
  }
  const inside = async (line: string, environment = {}): Promise<string> =>
    text((await runtime().exec(task, { ...noInputs, environment }, { command: ["sh", "-c", `exec 2>&1; ${line}`] })).stdout);
  async function start(each: Task): Promise<number> {
    const launcher = new Launcher(dataDirOf(each));
    await new ProcessRuntime(launcher).prepare(each);
    await new ProcessRuntime(launcher).start(each, noInputs);
    await expect.poll(() => textIn(join(each.folder, "output.log")), { timeout: 30_000 }).toBe("up\n");
    return launcher.locate(each).pid!;
  }

  it("sees no file or process of another tenant, nor the agent's folder, and shares its /tmp with its own commands", async () => {
    const other = await tenantTask("bank", "echo theirs | tee file >/tmp/file; echo up; exec sleep 600");
    onTestFinished(() => disposeTask(other));
    const pid = await start(other);
    const open = mkdtempSync("/opt/aether-test-");
    onTestFinished(() => rmSync(open, { recursive: true }));
    chmodSync(open, 0o755);
    task = await tenantTask("shop", "echo own >/tmp/own; echo up; exec sleep 600");
    rmSync(dataDirOf(task), { recursive: true });
    task = { ...task, folder: join(open, "data/tasks", task.id) };
    execFileSync("install", ["-d", "-m755", dataDirOf(task), task.folder]);
    execFileSync("install", ["-m644", "/dev/null", join(dataDirOf(task), "key")]);
    await start(task);
    const looks = `id -un; ls /tmp; ls -A /home /root "$DATA" | grep -v ':$' | grep .; ls ~/../agent >/dev/null 2>&1 && echo passed
      cat /proc/${pid}/root/tmp/file /proc/${pid}/cwd/file /proc/${pid}/environ 2>/dev/null; kill -0 ${pid} 2>/dev/null && echo signals`;
    expect(await inside(looks, { DATA: dataDirOf(task) })).toBe("aether-shop\nown\n");
    expect(await accountFor({ ...task, template: { ...task.template, user: "nobody" } })).toMatchObject({ name: "nobody" });
  });

  it("gets a file of its resolver again when the node has replaced that", async () => {
    const etc = mkdtempSync("/opt/aether-test-");
    onTestFinished(() => rmSync(etc, { recursive: true }));
    task = await tenantTask("shop", "echo up; exec sleep 600");
    const path = join(etc, "resolv.conf");
    const source = join(dataDirOf(task), "resolv.shop.conf");
    execFileSync("sh", ["-ec", 'umask 022; chmod 755 "$0"; touch "$1" "$1.new"; echo own >"$2"', etc, path, source]);
    task = { ...task, resolver: { address: "", nameservers: [], files: { [path]: source } } };
    const pid = await start(task);
    renameSync(`${path}.new`, path);
    await remount(task, pid);
    expect(textIn(`/proc/${pid}/root${path}`)).toBe("own\n");
  });
});
