/** The commands of a host, with real daemons and one real member. The tests build on each other. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { askAgent, type AgentStatus } from "@aether/node/internal/agent/control";
import { nameOfHost } from "@aether/node/internal/agent/link/join-settings";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import { agentProgramBeside } from "@aether/node/internal/base/process/agent-program";
import { version } from "@aether/node/internal/base/process/version";
import { builtDaemon, eventually, makeClusterHarness, type ClusterHarness } from "@aether/node/internal/testing/cluster-harness";
import { canShift, fakeTime } from "@aether/node/internal/testing/fake-time";
import type { TestClient } from "@aether/node/internal/testing/test-client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";

const agentHost = new Operator("none", "");
const first = join(agentHost.home, "agent");
/** Longer than the path of a socket may be. */
const deep = join(agentHost.home, "d".repeat(120));
const host = nameOfHost(hostname());
let h: ClusterHarness;
let operator: TestClient;
let used = "";
let expired = "";

beforeAll(async () => {
  h = await makeClusterHarness({ size: 1, signs: true });
  await h.form();
  operator = await h.client("operator");
  expired = (await token({ ttlMs: 1_000 })).text;
}, 120_000);
afterAll(async () => {
  for (const name of readdirSync(agentHost.home)) await kill(join(agentHost.home, name));
  await h.dispose();
  await agentHost.dispose();
});

const address = (): string => h.node("n1").address;
const read = (...path: readonly string[]): string => readFileSync(join(...path), "utf8");
const statusOf = (folder: string) => askAgent(folder, { t: "status" });
const submit = async (command: object) =>
  expect(await operator.any("POST", "/v1/commands", command)).toMatchObject({ status: 200 });
const until = async (folder: string, wanted: Partial<AgentStatus>) => {
  await expect.poll(() => statusOf(folder), { timeout: 60_000 }).toMatchObject(wanted);
};
const gone = (folder: string) => eventually("its end", 60_000, async () => (await statusOf(folder)) === null || undefined);
const daemon = (folder: string, env: NodeJS.ProcessEnv = {}) =>
  spawnSync(process.execPath, [builtDaemon, "agent", "--data-dir", folder], { env, encoding: "utf8", timeout: 60_000 });

async function token(fields: object = {}) {
  const { text, hash } = makeToken(h.clusterId, h.ca.certificate);
  await submit({ type: "CreateAgentToken", id: tokenIdOf(hash), hash, ...fields });
  return { text, id: tokenIdOf(hash) };
}

async function agent(line: string, code: number = exit.done, env: Record<string, string> = {}): Promise<string> {
  const ended = await agentHost.begin(["agent", ...line.split(" ")], env).ended;
  expect(ended.code, `${line}\n${ended.stdout}${ended.stderr}`).toBe(code);
  return ended.stdout + ended.stderr;
}

const joinWithNewIdentity = async (flags = "", env = {}) =>
  agent(`join ${address()} --token ${(await token()).text}${flags}`, exit.done, env);

async function kill(folder: string): Promise<void> {
  const status = await statusOf(folder);
  if (status !== null) process.kill(status.pid, "SIGKILL");
  await gone(folder);
}

it("joins under the host's name, keeps its files private, and leaves the token nowhere", async () => {
  await agent("status", exit.notFound);
  used = (await token()).text;
  expect(await agent(`join ${address()}`, exit.done, { AETHER_TOKEN: used })).toMatch(/is on duty\n[^]*not survive a reboot/);
  const status = await agentHost.json<AgentStatus>("agent", "status");
  expect(status).toMatchObject({ name: host, state: "connected", duty: "on-duty", dataDir: first, unit: null });
  const files = ["agent.key", "agent.json", "view.json", "agent.log"].map((name) => join(first, name));
  expect([first, ...files].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600, 0o600, 0o600, 0o600]);
  for (const file of [...files, `/proc/${status.pid}/cmdline`, `/proc/${status.pid}/environ`, h.node("n1").logFile])
    expect(read(file)).not.toContain(used.slice(-32));
});

it("has sent a sample, and answers with its log", async () => {
  const member = await h.client("member");
  const ask = async (topic: string) =>
    JSON.stringify(
      await member.any("POST", "/v1/peer/agents/ask", { names: [host], topic, body: { lines: 9 }, withinMs: 5_000 }),
    );
  expect(await ask("telemetry")).toMatch(/"usedPercent":\d/);
  expect(await ask("log")).toContain(`started node=${host}`);
});

it("changes nothing when it is run again, and refuses a second daemon and another cluster's token", async () => {
  const pid = (await statusOf(first))?.pid;
  expect(await agentHost.json("agent", "join", address(), "--token", used)).toMatchObject({ pid, changed: false });
  expect(daemon(first)).toMatchObject({ status: 73, stderr: expect.stringContaining(`process ${pid} uses`) });
  const foreign = makeToken("0".repeat(32), h.ca.certificate).text;
  expect(await agent(`join ${address()} --token ${foreign}`, exit.rejected)).toContain("aether agent leave");
});

it("tells a frozen agent from a stopped one, and names its process", async () => {
  const { pid } = await agentHost.json<AgentStatus>("agent", "status");
  process.kill(pid, "SIGSTOP");
  try {
    const [status, joined] = await Promise.all([agent("status", exit.notReady), agent("join", exit.failed)]);
    expect(status).toMatch(/^state +unresponsive$/m);
    for (const said of [status, joined]) expect(said).toContain(`kill -9 ${pid}`);
  } finally {
    process.kill(pid, "SIGCONT");
  }
});

it("explains a token without its flag, and a file without its @", async () => {
  const said = await agent(`join ${address()} ${used}`, exit.usage);
  expect(said).toContain("--token TOKEN");
  expect(said).not.toContain(used.slice(-32));
  expect(await agent(`join ${address()} --token ${agentHost.file}`, exit.usage)).toContain(`--token @${agentHost.file}`);
});

it("connects with the compressed agent of an aetherd.js that has no file beside it", async () => {
  await kill(first);
  const alone = join(agentHost.folder, "alone.mjs");
  writeFileSync(alone, read(builtDaemon));
  spawn(process.execPath, [alone, "agent", "--data-dir", first], { stdio: "ignore" });
  await until(first, { version, member: expect.any(String) as string, lease: true });
});

it("replaces an agent of another version", async () => {
  await kill(first);
  const older = join(agentHost.folder, "older.mjs");
  writeFileSync(older, read(agentProgramBeside(builtDaemon)!).replaceAll(`"${version}"`, '"0.0.1"'));
  const ended = once(spawn(process.execPath, [older, "agent", "--data-dir", first], { stdio: "ignore" }), "exit");
  await until(first, { version: "0.0.1" });
  expect(await agentHost.json("agent", "join")).toMatchObject({ version, state: "connected" });
  expect(await ended).toEqual([0, null]);
});

it("says what is wrong with a token or a name, and starts nothing", async () => {
  const revoked = await token();
  await submit({ type: "RevokeAgentToken", id: revoked.id });
  const unknown = makeToken(h.clusterId, h.ca.certificate).text;
  const foreign = makeToken("0".repeat(32), h.ca.certificate).text;
  const tokens = {
    used,
    expired,
    revoked: revoked.text,
    unknown,
    foreign,
    malformed: used.slice(1),
    already: (await token()).text,
  };
  for (const [word, text] of Object.entries(tokens)) {
    const code = word === "malformed" ? exit.usage : exit.rejected;
    const said = await agent(`join ${address()} --token ${text} --name ${host} --data-dir ${deep}`, code);
    expect(said).toMatch(new RegExp(`error: .*${word}.*\nhint: `));
    expect(said).not.toContain(text.slice(-32));
  }
  expect(daemon(deep, { AETHER_JOIN: address(), AETHER_TOKEN: used }).status).toBe(74);
  const file = join(agentHost.folder, "used.txt");
  writeFileSync(file, `\uFEFF${used}\r\n`, "utf16le");
  expect(daemon(deep, { AETHER_JOIN: address(), AETHER_TOKEN_FILE: file }).status).toBe(74);
  expect(daemon(deep).status).toBe(2);
  expect(readdirSync(deep)).toEqual(["agent.key"]);
});

it("in the foreground becomes the daemon, takes a suffix for a name that is taken, and ends with 72 when revoked", async () => {
  const file = join(agentHost.folder, "token.txt");
  writeFileSync(file, `\uFEFF${(await token()).text}\r\n`, "utf16le");
  const running = agentHost.begin(["agent", "join", address(), "--token", `@${file}`, "--data-dir", deep, "--foreground"]);
  await until(deep, { duty: "on-duty", pid: running.process.pid ?? 0 });
  expect(read(`/proc/${running.process.pid}/cmdline`)).not.toContain("--token");
  await submit({ type: "RevokeAgent", id: /started node=(\S+-[0-9a-f]{6}) /.exec(running.stdout())?.[1] });
  expectExit(await running.ended, 72);
  expect(await agent(`join --data-dir ${deep}`, exit.rejected)).toContain("was revoked");
});

it("starts over with a new key when it was revoked while it was dead", async () => {
  const key = read(first, "agent.key");
  await kill(first);
  await submit({ type: "RevokeAgent", id: host });
  expect(await joinWithNewIdentity()).toContain(`node ${host} has joined`);
  expect(read(first, "agent.key")).not.toBe(key);
});

it.skipIf(!canShift)("keeps its session and its lease while the date jumps by years (skipped without faketime)", async () => {
  const clock = join(agentHost.folder, "clock");
  const folder = `${first}-dated`;
  writeFileSync(clock, "-20y\n");
  await joinWithNewIdentity(" --name dated", { ...fakeTime, FAKETIME_TIMESTAMP_FILE: clock, FAKETIME_NO_CACHE: "1" });
  await until(folder, { lease: true });
  writeFileSync(clock, "+9y\n");
  expect(await statusOf(folder)).toMatchObject({ lease: true });
  await submit({ type: "DrainAgent", id: "dated" });
  await until(folder, { duty: "decommissioned" });
  writeFileSync(clock, "-9y\n");
  await agent("leave --name dated");
  expect(read(folder, "agent.log")).not.toContain("no-session");
  expect(new Set(read(folder, "agent.log").match(/^\d{4}/gm)).size).toBeGreaterThan(1);
});

it("leaves although its daemon is dead, and the other agent of the box stays", async () => {
  await joinWithNewIdentity(" --name second");
  await kill(`${first}-second`);
  await agent("leave --name typo", exit.notFound);
  expect(await agentHost.json("agent", "leave", "--name", "second")).toEqual({ name: "second", changed: true, told: true });
  expect(readdirSync(`${first}-second`)).toEqual(["agent.log"]);
  expect(await joinWithNewIdentity(" --name second")).toContain("node second has joined");
  expect(await statusOf(first)).toMatchObject({ duty: "on-duty" });
});

it("killed and cut off, it starts on its stored view and without a lease", async () => {
  await submit({ type: "DrainAgent", id: host });
  await until(first, { duty: "decommissioned" });
  await kill(first);
  await h.kill(h.node("n1"), "SIGKILL");
  expect(await agent("status", exit.notReady)).toContain("stopped");
  expect(await agent("join --timeout 100ms", exit.notReady)).toContain("keeps trying");
  // While an agent takes over its work, it answers but names no epoch.
  await until(first, { epoch: expect.objectContaining({ index: expect.any(Number) }) });
  expect(await agentHost.json("agent", "status")).toMatchObject({ state: "disconnected", duty: "decommissioned", lease: false });
});

it("leaves a cluster that does not answer only by force, and cannot join it", async () => {
  expect(await agent("leave --name second --timeout 100ms", exit.notReady)).toContain("--force");
  expect(await agent("leave --name second --timeout 100ms --force")).toContain(
    "aether node shutdown second --force --reason gone",
  );
  expect(readdirSync(`${first}-second`)).toEqual(["agent.log"]);
  expect(await agent(`join ${address()} --token ${used} --name second --timeout 500ms`, exit.notReady)).toContain("cannot reach");
});

it("does not act on a damaged view, and gets a new one at an address that a person adds", async () => {
  await kill(first);
  writeFileSync(join(first, "view.json"), read(first, "view.json").replace("decommissioned", "on-duty"));
  await agent("join --timeout 100ms", exit.notReady);
  await expect.poll(() => read(first, "agent.log"), { timeout: 30_000 }).toMatch(/view-damaged.*checksum.*\n.*duty=unknown/);
  await h.readdress(h.nodes);
  h.start(h.node("n1"));
  expect(await agent(`join ${address()} --timeout 90s`)).toContain("is drained");
  expect(await agent("status")).toMatch(/^duty +drained$/m);
  expect(read(first, "agent.json")).toContain(address());
});

it("does not start on a damaged key or identity or on a newer format, and says what to do", async () => {
  await kill(first);
  writeFileSync(join(first, "agent.key"), "");
  expect(await agent("join", exit.failed)).toMatch(/agent.key is damaged.*\nhint: .*leave --force/);
  writeFileSync(join(first, "agent.json"), '{"format":2}');
  expect(daemon(first)).toMatchObject({ status: 2, stderr: expect.stringContaining("newer release") });
  writeFileSync(join(first, "agent.json"), '{"form');
  expect(await agent("leave", exit.failed)).toContain("agent.json is damaged");
  await agent("leave --force");
  expect(existsSync(join(first, "agent.json"))).toBe(false);
});
