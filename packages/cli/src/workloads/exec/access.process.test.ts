/** logs, exec, shell and cp, typed at a cluster of three members with agents. */
import { execFile } from "node:child_process";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { spawn } from "node-pty";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { chooseContext, readContexts, type Context } from "../../base/context/contexts.ts";
import { exit } from "../../base/terminal/failure.ts";
import { builtCommand, compileCache } from "../../testing/built-command.ts";
import { Operator } from "../../testing/operator.ts";
import { openStream } from "./stream.ts";

const toml = '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n';
const patiently = { timeout: 60_000, interval: 100 };

describe("access to workloads", { timeout: 120_000 }, () => {
  const operator = new Operator("access", toml);
  const cwd = operator.folder;
  const env = { PATH: process.env["PATH"] ?? "", HOME: cwd, AETHER_HOME: operator.home, NODE_COMPILE_CACHE: compileCache };
  const script = (lines: string) => [
    "-ec",
    `aether() { "$0" "$command" "$@"; }; command=$1; ${lines}`,
    process.execPath,
    builtCommand,
  ];
  const sh = async (lines: string) => (await promisify(execFile)("sh", script(lines), { cwd, env })).stdout;
  let context: Context;
  let first: InstanceShown;

  function begin(words: string[], home = operator.home) {
    const running = operator.begin(words, { AETHER_HOME: home });
    onTestFinished(() => void running.process.kill("SIGKILL"));
    return {
      ...running,
      prints: async (wanted: string) => await expect.poll(() => running.stdout(), patiently).toContain(wanted),
    };
  }
  async function sleeper(home?: string) {
    const running = begin(["exec", "web", "--", "sh", "-c", "echo $$; exec sleep 100"], home);
    await running.prints("\n");
    return {
      ...running,
      isKilled: async () => await expect.poll(() => existsSync(`/proc/${running.stdout().trim()}/cwd`), patiently).toBe(false),
    };
  }
  function run(name: string, command: string, more: string) {
    writeFileSync(join(cwd, "spec.toml"), `name = "${name}"\ncommand = '${command}'\ncpu = 0.1\nmemory = "64MiB"\n${more}\n`);
    return sh("aether run spec.toml");
  }
  /** It prints what is put into the file "said", and ends with the test's folder. */
  const runWeb = (word: string) =>
    run("web", `echo ${word}; while [ -d ${cwd} ]; do cat said 2>/dev/null && rm said; sleep 0.3; done`, "replicas = 2");

  beforeAll(async () => {
    expect(await operator.bootstrap()).toMatchObject({ code: 0 });
    await runWeb("one");
    context = chooseContext(await readContexts(operator.home), undefined, undefined);
    [first] = (await operator.json<WorkloadShown>("workload", "show", "web")).instances as [InstanceShown];
  }, 180_000);
  afterAll(() => operator.dispose(), 60_000);

  it("exec passes any bytes through every member", async () => {
    await sh("head -c 3000000 /dev/urandom > bytes");
    expect(context.endpoints).toHaveLength(3);
    for (const endpoint of context.endpoints) await sh(`aether exec web --endpoint ${endpoint} -- cat < bytes | cmp - bytes`);
  });

  it("exec gives the exit code, and is on record without its arguments", async () => {
    const ended = await operator.run(
      "exec",
      "web",
      "--instance",
      "1",
      "--",
      "sh",
      "-c",
      "echo $AETHER_INSTANCE; echo hidden >&2; exit 42",
    );
    expect(ended).toMatchObject({ code: 42, stdout: "web.1\n", stderr: "hidden\n" });
    let history = "";
    await expect
      .poll(async () => (history = await sh("aether cluster history access/web -o json")), patiently)
      .toContain('"code":42');
    expect(history).toMatch(/"by":"admin","kind":"exec","target":"sh","node":"n\d","placement":"web\.1\./);
    expect(history).not.toContain("hidden");
  });

  it("takes an instance's name for the workload's", async () => {
    expect(await sh("aether exec web.1 -- printenv AETHER_INSTANCE LANG; aether logs web.1")).toBe("web.1\nC.UTF-8\none\n");
    expect(await sh("aether workload cp spec.toml web.1:")).toContain("to web.1");
    expect(await operator.run("logs", "web.1", "--instance", "0")).toMatchObject({ code: exit.usage });
    await expect(sh("aether workload cp web.1:spec.toml -")).rejects.toThrow("does not use standard");
  });

  it("refuses a placement under the name of another workload", async () => {
    const opened = openStream(context, { ...first, workload: "other" }, { t: "logs", placement: first.placement, follow: false });
    await expect(opened).rejects.toThrow("other has no placement");
  });

  it("shell is a terminal with a size and Ctrl-C, and restores the operator's own", async () => {
    const pty = spawn("sh", script("was=$(stty -g); aether exec web || echo code $?; [ $was = $(stty -g) ]; echo restored"), {
      cwd,
      env,
      cols: 91,
      rows: 31,
    });
    onTestFinished(() => pty.kill());
    let screen = "";
    pty.onData((data) => (screen += data));
    const type = (keys: string, wanted: string | RegExp) => {
      screen = "";
      pty.write(keys);
      return expect.poll(() => screen, patiently).toMatch(wanted);
    };
    await type("", /[$#] $/);
    await type("sh -c 'for i in $(seq 300); do stty size; sleep 0.2; done'\r", "31 91\r\n");
    pty.resize(120, 40);
    await type("", "40 120");
    await type("\x03", /[$#] $/);
    await type("exit 9\r", /code 9\s+restored/);
  });

  it("cp copies a folder there and back, and names what is missing", async () => {
    await sh("mkdir -p 'a b/c'; cp bytes 'a b/c/é'; aether workload cp 'a b' web:");
    expect(await sh("aether workload cp 'web:a b' back; diff -r 'a b' back")).toContain("copied 1 file, 2.9 MiB from web.0");
    expect(await operator.run("workload", "cp", "web:none", cwd)).toMatchObject({
      code: exit.notFound,
      stderr: expect.stringContaining("none is no file"),
    });
  });

  it("an interrupted cp leaves nothing, in either direction", async () => {
    await sh("mkdir into; truncate -s 2G large");
    const large = join(cwd, "large");
    const into = join(cwd, "into");
    for (const paths of [
      [large, `web:${into}`],
      [`web:${large}`, into],
    ]) {
      const copy = begin(["workload", "cp", ...paths]);
      await expect.poll(() => readdirSync(into, { recursive: true }), patiently).toHaveLength(2);
      copy.process.kill("SIGINT");
      await expect.poll(() => readdirSync(into), patiently).toEqual([]);
    }
  });

  it("a viewer reads the logs of all instances, and runs nothing", async () => {
    await sh("aether operator add auditor --role viewer --file v.pem; AETHER_HOME=viewer aether context import v.pem");
    const asViewer = (...words: string[]) => begin(words, join(cwd, "viewer")).ended;
    expect(await asViewer("logs", "web")).toMatchObject({ code: 0, stdout: "web.0 | one\nweb.1 | one\n" });
    expect(await asViewer("exec", "web", "true")).toMatchObject({ code: exit.rejected });
  });

  it("revoking a person kills their command", async () => {
    await sh("aether operator add oncall --file o.pem; AETHER_HOME=oncall aether context import o.pem");
    const command = await sleeper(join(cwd, "oncall"));
    await sh("aether operator revoke oncall");
    await command.isKilled();
    expect(await command.ended).toMatchObject({ code: exit.notReady });
  });

  it("logs --follow of a finished job ends", async () => {
    await run("count", "seq 5", 'type = "job"');
    expect(await sh("aether logs count --follow --limit 2")).toBe("4\n5\n");
  });

  it("logs says that a log is empty, and adds nothing to one that is not", async () => {
    await run("silent", "true", 'type = "job"');
    expect(await operator.run("logs", "silent")).toMatchObject({ code: 0, stdout: "", stderr: "the log of silent is empty\n" });
    expect(await operator.run("logs", "web")).toMatchObject({ code: 0, stderr: "" });
  });

  it("cp reaches the volume of a job that has ended, and nothing beside it", async () => {
    await run("dump", "echo rows > dumps/db.sql", 'type = "job"\nvolumes = [{ name = "dumps", path = "dumps", size = "1MiB" }]');
    expect(
      await sh(
        "aether workload cp spec.toml dump:dumps; aether workload cp dump:dumps . >&2; cmp spec.toml dumps/spec.toml; cat dumps/db.sql",
      ),
    ).toMatch(/to dump\.0 on n\d\nrows\n$/);
    await expect(sh("aether workload cp dump:dumps/../.. out")).rejects.toThrow("only its volumes can be reached: dumps");
  });

  it("a job that runs into its timeout stops its release, with its last lines", async () => {
    const service = 'name = "shop"\n[[services]]\nname = "api"\ncommand = ["sleep", "100"]\ncpu = 0.1\n';
    const job =
      '[[jobs]]\nname = "migrate"\nbefore = ["api"]\ncommand = "echo waits for a lock; exec sleep 100"\ncpu = 0.1\ntimeout = "1s"';
    writeFileSync(join(cwd, "shop.toml"), service + job);
    await expect(sh("aether deploy shop.toml")).rejects.toThrow(
      /is run before release 1 of api.*cancelled: job migrate has failed: migrate\.0: it ran into its timeout of 1 s\n {2}\| waits for a lock/s,
    );
    expect(await sh("aether app list")).toMatch(/shop +migrate +failed +before api/);
  });

  it("a drain's deadline ends a run that hangs", async () => {
    await run("hang", "exec sleep 100", 'schedule = "0 0 1 1 *"');
    await sh("aether workload restart hang --detach");
    const show = () => operator.json<WorkloadShown>("workload", "show", "hang");
    await expect.poll(async () => (await show()).state, patiently).toBe("running");
    const { node } = await show();
    expect(await sh(`aether node drain ${node} --deadline 2s; aether node undrain ${node}`)).toContain("is drained");
    expect(await show()).toMatchObject({ state: "scheduled", outcome: "failed" });
    await expect.poll(() => operator.json("workload", "show", "web"), patiently).toMatchObject({ state: "running" });
  });

  it("logs --follow goes on in a new placement, and when its member dies", async () => {
    const logs = begin(["logs", "web", "--instance", "0", "--follow"]);
    await logs.prints("one\n");
    await runWeb("two");
    await logs.prints("two\n");
    expect(await sh("aether logs web --instance 0 --previous")).toBe("one\n");
    await operator.killMember("n1");
    await logs.sees("still trying");
    const inform = () => operator.run("exec", "web", "--", "sh", "-c", "echo three > draft; mv draft said");
    await expect.poll(inform, { ...patiently, interval: 1_000 }).toMatchObject({ code: 0 });
    await logs.prints("three\n");
    expect(logs.stdout()).toBe("one\ntwo\nthree\n");
  });

  it("revoking a node ends its streams, without its agent's help", async () => {
    const { node } = await operator.json<WorkloadShown>("workload", "show", "web");
    const command = await sleeper();
    const agent = operator.instances("agent-instances").find(({ name }) => name === node)?.process;
    if (!agent) throw new Error(`no agent runs as ${node}`);
    process.kill(agent.pid, "SIGSTOP");
    await sh(`aether node revoke ${node} --yes`);
    // Sooner than silence would end it.
    await expect.poll(() => command.process.exitCode, { timeout: 20_000 }).toBe(exit.notReady);
    process.kill(agent.pid, "SIGCONT");
    await command.isKilled();
  });
});
