/** Artifacts on a real cluster with a git server as its backups' remote. The tests build on each other. */
import { execFileSync } from "node:child_process";
import { hash, randomBytes } from "node:crypto";
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { memberSystemSources } from "@aether/node/internal/agent/maintenance/system-transfer/sources";
import { readSystem } from "@aether/node/internal/agent/maintenance/system-transfer/stage";
import { memberSource, type MemberAccess } from "@aether/node/internal/agent/workloads/artifacts/cache";
import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { mountSmallDisk, whyNoSmallDisk } from "@aether/node/internal/testing/small-disk";
import { serveGit, type GitServer } from "@aether/store/internal/git/testing/git-server";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { connectContext } from "../../base/context/connection.ts";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const mib = 2 ** 20;
const patiently = { timeout: 60_000, interval: 200 };
const cluster = (size: number): string => `[cluster]\nname = "{name}"\nsize = ${size}\n[cloud]\nprovider = "local"\n`;
const backup =
  '[backup]\nenabled = false\nremote = "${env:REMOTE}"\nremote_token = "${secrets:git}"\nremote_ca = "${env:AETHER_BACKUP_CA}"\n';
const operator = new Operator("artifacts", cluster(1) + backup);
const remote = join(operator.folder, "remote.git");
let server: GitServer;
let beforeDelete = 0;

/** Expects the exit code, and gives all that was printed. */
async function aether(line: string, code: number = exit.done, who = operator): Promise<string> {
  const ended = await who.run(...line.split(" "));
  expect(ended.code, ended.stderr).toBe(code);
  return ended.stderr + ended.stdout;
}

const folderOf = (node: string, who = operator): string => join(who.clusterFolder, "nodes", node, "data/artifacts");

function makeFile(name: string, content: Buffer) {
  const path = join(operator.folder, name);
  const hex = hash("sha256", content);
  writeFileSync(path, content);
  const on = (node: string, who = operator): string => join(folderOf(node, who), hex);
  const isAt = (file: string): boolean => existsSync(file) && readFileSync(file).equals(content);
  return { path, hex, digest: `sha256:${hex}`, on, isAt };
}

function flipBit(path: string): void {
  const bytes = readFileSync(path);
  chmodSync(path, 0o700);
  writeFileSync(path, Buffer.of(bytes.readUInt8(0) ^ 1), { flag: "r+" });
}

const image = makeFile("image.raw", Buffer.alloc(24 * mib, "image"));
const jar = makeFile("my-service-1.2.0.jar", randomBytes(2.5 * mib));

const started = join(operator.folder, "started");
/** It ends with the test's folder at the latest. */
const script = makeFile("web-1.0.sh", Buffer.from(`#!/bin/sh\necho > ${started}\nwhile [ -e ${started} ]; do sleep 1; done\n`));
const context = async () => chooseContext(await readContexts(operator.home), undefined, undefined);

beforeAll(async () => {
  execFileSync("git", ["init", "--quiet", "--bare", "--initial-branch=main", remote]);
  server = await serveGit(operator.folder, { user: "git", token: "the-token", tls: true });
  const ca = makeFile("ca.pem", Buffer.from(server.ca)).path;
  Object.assign(operator.env, { REMOTE: `${server.url}remote.git`, AETHER_SECRET_GIT: "the-token", AETHER_BACKUP_CA: ca });
  await aether(`cluster bootstrap --config ${operator.file}`);
});
afterAll(async () => {
  await operator.dispose();
  await server?.close();
});

it("an upload is on disk when it returns, and its version keeps its content", async () => {
  expect(await aether(`artifact upload ${jar.path}`)).toContain(
    `uploaded my-service:1.2.0 (2.5 MiB, ${jar.hex.slice(0, 12)}) to n1`,
  );
  expect(jar.isAt(jar.on("n1"))).toBe(true);
  expect(await aether(`artifact upload ${operator.file} --name my-service --version 1.2.0`, exit.rejected)).toContain(
    "a version never changes",
  );
  expect(await aether("artifact list")).toMatch(/^NAME.*\nmy-service +1\.2\.0 +2\.5 MiB .*\n$/);
});

it("neither an agent nor a certificate from before a recovery can write", async () => {
  const own = await context();
  const ca = await deriveCa(readFileSync(join(operator.clusterFolder, "secret"), "utf8").trim(), own.cluster.name);
  const write = async (clusterId: string, role: "member" | "operator" | "agent", route: "hold" | "upload") => {
    const issued = await ca.issue({ clusterId, role, name: "n1", hosts: [], days: 1 });
    const pathOf = (part: keyof typeof issued): string =>
      makeFile(`${clusterId}-${role}.${part}`, Buffer.from(issued[part])).path;
    const { api } = await connectContext({ ...own, certificate: pathOf("certificate"), key: pathOf("key") });
    return api.call("POST", apiPaths.artifacts[route](jar.digest), { body: { bytes: 2.5 * mib } }).finally(() => api.close());
  };
  for (const [role, route] of [
    ["member", "hold"],
    ["operator", "upload"],
  ] as const) {
    const answers = await Promise.allSettled([
      write(own.cluster.id, role, route),
      write("0".repeat(32), role, route),
      write(own.cluster.id, "agent", route),
    ]);
    expect(answers.map(({ status }) => status)).toEqual(["fulfilled", "rejected", "rejected"]);
  }
});

it("a member that joins later gets a copy", async () => {
  await aether("cluster scale --nodes 3 --agents 1");
  await expect.poll(() => jar.isAt(jar.on("n3")), patiently).toBe(true);
});

it("a killed upload leaves no artifact and resumes, unless a bit of it flipped", async () => {
  const part = `${image.on("n1")}.part`;
  const interrupt = async (): Promise<void> => {
    const upload = operator.begin(["artifact", "upload", image.path]);
    await upload.sees("25 %");
    upload.process.kill("SIGKILL");
    await upload.ended;
    await aether("artifact show image", exit.notFound);
  };
  await interrupt();
  flipBit(part);
  expect(await aether(`artifact upload ${image.path}`, exit.rejected)).toContain("n1: the bytes do not match their SHA-256");
  expect(readdirSync(folderOf("n1"))).toEqual([jar.hex]);
  await interrupt();
  // As after a power cut in the middle of a write.
  truncateSync(part, statSync(part).size - 1_000);
  expect(await aether(`artifact upload ${image.path}`)).toContain("resuming image.raw");
  expect(image.isAt(image.on("n1"))).toBe(true);
  for (const node of ["n2", "n3"]) await expect.poll(() => existsSync(image.on(node)), patiently).toBe(true);
  beforeDelete = (await operator.json<{ index: number }>("artifact", "remove", "image")).index - 1;
});

it.skipIf(whyNoSmallDisk() !== null)(
  "full disks keep their reserve, and refuse an upload only when they are the majority",
  async () => {
    const file = makeFile("large-1.0.bin", Buffer.alloc(2 * mib, "large"));
    const disks = ["n1", "n2"].map((node) => mountSmallDisk(folderOf(node), 20));
    onTestFinished(() => disks.forEach((disk) => disk.unmount()));
    for (const disk of disks) disk.fill(3 * mib);
    expect(await aether(`artifact upload ${file.path}`, exit.rejected)).toMatch(
      /not stored.*\n +n1: no room.*2.0 MiB stay in reserve\n +n2: no room/,
    );
    await aether("artifact show large", exit.notFound);
    const { bavail, bsize } = statfsSync(folderOf("n1"));
    expect(bavail * bsize).toBeGreaterThanOrEqual(3 * mib);
    disks[1]?.empty();
    expect(await aether(`artifact upload ${file.path}`)).toMatch(/to n2, n3\n$/);
    disks[0]?.empty();
    await expect.poll(() => file.isAt(file.on("n1")), patiently).toBe(true);
    for (const disk of disks) disk.fill(0);
    for (const node of ["n1", "n2"]) rmSync(file.on(node));
    expect(await aether("node shutdown n3", exit.rejected)).toContain("only n3 holds artifact");
    await aether("artifact remove large:1.0");
  },
);

it("an agent runs an artifact of which only one member has a sound copy, and it cannot be deleted then", async () => {
  await aether(`artifact upload ${script.path}`);
  await expect.poll(() => ["n2", "n3"].every((node) => existsSync(script.on(node))), patiently).toBe(true);
  for (const node of ["n1", "n2"]) flipBit(script.on(node));
  const { api } = await connectContext(await context());
  const spec = specOf({}, { command: [], artifact: { digest: script.digest, name: "web.sh" } });
  await api.call("PUT", apiPaths.workloads.declare("web"), { body: { spec } }).finally(() => api.close());
  await expect.poll(() => existsSync(started), patiently).toBe(true);
  expect(await aether("artifact remove web", exit.rejected)).toContain("web:1.0 is used by workload web");
  expect(await aether("artifact show web")).toMatch(/used by +web\n[^]*\nn3 +held\n/);
});

it("an agent gets ranges of what its placements name and nothing else, and a copy that was served damaged is repaired", async () => {
  const read = (name: string): string => readFileSync(join(operator.clusterFolder, "agents/a1/data", name), "utf8");
  const access = { ...(JSON.parse(read("agent.json")) as { content: MemberAccess }).content, key: read("agent.key") };
  const n1 = agentAddressOf((await context()).endpoints[0] ?? "");
  const get = async (digest: string, offset: number) =>
    buffer((await memberSource(n1, access, digest, AbortSignal.timeout(30_000)).open(offset)).body);
  await expect(get(jar.digest, 0)).rejects.toThrow("no placement on node a1 names it");
  await expect.poll(() => script.isAt(script.on("n1")), patiently).toBe(true);
  const asSystem = (digest: string) =>
    readSystem(
      memberSystemSources(() => ({ ...access, addresses: [n1] })),
      digest,
      AbortSignal.timeout(30_000),
    );
  await expect(asSystem(script.digest)).rejects.toThrow(/^it is not a system that/);
  await expect(asSystem(jar.digest)).rejects.toThrow("no placement on node a1 names it");
  flipBit(script.on("n1"));
  expect(await get(script.digest, 10)).toEqual(readFileSync(script.path).subarray(10));
  await expect.poll(() => script.isAt(script.on("n1")), patiently).toBe(true);
});

it("a restore's plan names the workloads that it stops and the artifacts without bytes", async () => {
  for (const node of ["n1", "n2", "n3"]) rmSync(image.on(node), { force: true });
  const plan = await aether(`backup restore --at-index ${beforeDelete} --dry-run`);
  expect(plan.match(/^! .*/gm)).toEqual([
    "! workload web is stopped",
    `! artifact ${image.hex.slice(0, 12)} (image.raw) is on no member`,
  ]);
});

it("a remote that refuses artifacts still gets backups, and the artifacts when it takes them", async () => {
  const hook = join(remote, "hooks/update");
  writeFileSync(hook, '#!/bin/sh\n[ "$1" = refs/heads/main ] || { echo branches-only >&2; exit 1; }\n', { mode: 0o755 });
  await aether("backup trigger");
  await aether("backup push");
  const atRemote = async () => (await operator.json<{ remote: unknown }>("artifact", "show", "my-service")).remote;
  await expect.poll(atRemote, patiently).toEqual({ state: "missing", why: expect.stringContaining("branches-only") });
  await aether("alert rule set artifact-not-at-remote --for 0s");
  const alerts = async () => (await operator.run("alert", "list", "-o", "json")).stdout;
  await expect.poll(alerts, patiently).toMatch(/would lack artifacts: .*branches-only/);
  rmSync(hook);
  await expect.poll(atRemote, { ...patiently, interval: 1_000 }).toEqual({ state: "held" });
  await expect.poll(alerts, { ...patiently, interval: 1_000 }).not.toContain("would lack artifacts");
});

it("a new cluster from that remote has the bytes", async () => {
  const next = new Operator("next", cluster(1));
  onTestFinished(() => next.dispose());
  Object.assign(next.env, operator.env, { AETHER_BACKUP_TOKEN: "the-token" });
  await aether(`cluster bootstrap --config ${next.file} --from-backup ${server.url}remote.git`, exit.done, next);
  expect(jar.isAt(jar.on("n1", next))).toBe(true);
});

it("members that have lost all copies fetch one from the remote", async () => {
  for (const node of ["n1", "n2", "n3"]) rmSync(jar.on(node));
  await aether("artifact show my-service");
  await expect.poll(() => jar.isAt(jar.on("n2")), patiently).toBe(true);
});

it("an upload goes on when its member dies", async () => {
  const file = makeFile("late.bin", Buffer.alloc(24 * mib, "late"));
  const n1 = operator.instances()[0]?.process;
  const upload = operator.begin(["artifact", "upload", file.path]);
  await upload.sees("25 %");
  if (n1 && signalProcess(n1, "SIGKILL")) await awaitEnd(n1, 5_000);
  const { stdout, stderr } = await upload.ended;
  expect(stderr + stdout).toMatch(/note: n1 gets its copy later: it does not answer.*\nuploaded late:\w+ .* to n2, n3\n$/);
  expect(existsSync(file.on("n1"))).toBe(false);
});
