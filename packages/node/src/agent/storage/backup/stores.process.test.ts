/** Stores that hang, refuse, only read, or lie behind a proxy, with the real restic. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer, request, type RequestListener } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { connect, createServer as createTcpServer, type AddressInfo, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { JobTask, Outcome } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { parseSilentStore } from "@aether/core/internal/old-data/untagged-causes";
import { slotStep } from "@aether/core/internal/storage/job/waits";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { templateOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { folderDriver } from "../drivers/folder.ts";
import { VolumeJobs } from "./jobs.ts";
import { openFiles } from "./repositories/files.ts";
import { silenceLimits } from "./silence.ts";
import { orderOf, portsOf } from "./testing/backup-story.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { canMount, canRunS3, pathOf, startS3 } from "./testing/servers.ts";

/** Every secret of these nodes has this value. */
const secret = "password";
const backup = { kind: "backup" } as const;
const hasProxy = spawnSync("unshare", ["-rm", "tinyproxy", "-v"]).status === 0;

class Node {
  readonly folder = fs.mkdtempSync(join(tmpdir(), "aether-stores-"));
  readonly local = join(this.folder, "repository");
  readonly #orders: Record<string, JobOrder> = {};
  readonly #jobs: Promise<VolumeJobs>;
  /** Whether db.0.data has an instance. */
  isRunning = false;

  constructor() {
    const template = templateOf({ volumes: [{ name: "data", path: "data", sizeBytes: 1, driver: "folder" }] });
    const task = { id: "db.0.1", folder: join(this.folder, "task"), volumes: {}, workload: "db", slot: "0", template } as Task;
    const instance = () => (this.isRunning ? { task, pid: undefined } : undefined);
    this.#jobs = VolumeJobs.open(portsOf({ folder: this.folder, driver: folderDriver(this.folder), instance }));
    onTestFinished(async () => {
      await (await this.#jobs).close();
      vi.unstubAllEnvs();
      fs.rmSync(this.folder, { recursive: true });
    });
  }

  fileOf = (volume: string): string => join(this.folder, "volumes", volume, "file");

  /** The volume's file has the job's id from now on. */
  async begin(task: JobTask, location: string, changes: Partial<JobOrder> = {}) {
    const { volume = "db.0.data" } = changes;
    const id = `${volume}.${Object.keys(this.#orders).length}`;
    fs.mkdirSync(join(this.fileOf(volume), ".."), { recursive: true });
    fs.writeFileSync(this.fileOf(volume), id);
    const keys = location.startsWith("s3:") && { accessKey: "${secrets:id}", secretKey: "${secrets:key}", region: "us-east-1" };
    const repository = { location, password: "${secrets:password}", ...keys };
    const policy = { ...defaultBackupPolicy, ...changes.policy, repository };
    const epoch = { generation: 1, index: 5 };
    this.#orders[`volume-job/${id}`] = orderOf(task, { swap: epoch, ...changes, volume, policy });
    const jobs = await this.#jobs;
    jobs.obey({ view: { epoch, things: this.#orders, refused: [] }, settled: true, carries: true, leaseUntil: 0 });
    const report = () => jobs.states[`volume-job/${id}`] as { progress?: { step: string }; outcome?: Outcome } | undefined;
    const end = () => vi.waitUntil(() => report()?.outcome, { timeout: 50_000, interval: 20 });
    return { id, end, step: () => report()?.progress?.step };
  }

  run = async (...order: Parameters<Node["begin"]>): Promise<Outcome> => (await this.begin(...order)).end();

  /** From now on these lines run before each restic. */
  beforeRestic(script: string): void {
    fs.writeFileSync(join(this.folder, "restic"), `#!/bin/sh\nrestic=${pathOf("restic")}\n${script}\nexec $restic "$@"`, {
      mode: 0o755,
    });
    vi.stubEnv("PATH", `${this.folder}:${process.env["PATH"]}`);
  }

  /** A listener that passes requests on to a real S3 server, which has a repository in `bucket/db`. */
  async startBucket(): Promise<RequestListener> {
    makeQuickRepository(join(this.folder, "s3/bucket/db"), secret);
    const server = await startS3(join(this.folder, "s3"), secret, secret);
    onTestFinished(() => server.stop());
    return (incoming, response) => {
      const { method, url: path, headers } = incoming;
      const outgoing = request({ host: "127.0.0.1", port: server.port, method, path, headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)),
      );
      incoming.pipe(outgoing.on("error", () => response.destroy()));
    };
  }
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function findFreePort(): Promise<number> {
  const server = createTcpServer();
  const port = await listen(server);
  await once(server.close(), "close");
  return port;
}

const bucketAt = (port: number): string => `s3:http://127.0.0.1:${port}/bucket/db`;
const restoreOf = (outcome: Outcome): JobTask => ({ kind: "restore", from: "db.0.data", backup: outcome.backup?.id ?? "" });
const hooked = { policy: { ...defaultBackupPolicy, before: ["touch", "hooked"] } };

function lowerLimits(limits: Partial<typeof silenceLimits>): void {
  const before = { ...silenceLimits };
  Object.assign(silenceLimits, limits);
  onTestFinished(() => void Object.assign(silenceLimits, before));
}

describe.skipIf(pathOf("restic") === undefined)("a store", () => {
  it("that never answers is named, runs no hook, and holds up no other store's backup", async () => {
    lowerLimits({ noticeMs: 500 });
    const node = new Node();
    node.isRunning = true;
    makeQuickRepository(node.local, secret);
    const silent = bucketAt(await listen(createServer(() => undefined)));
    const first = await node.begin(backup, silent, hooked);
    await node.begin(backup, silent, { volume: "db.1.data" });
    const third = await node.begin(backup, silent, { volume: "db.2.data" });
    expect((await node.run(backup, node.local, { volume: "web.0.data" })).fault).toBeUndefined();
    await expect.poll(first.step).toBe("waiting for the store");
    expect([third.step(), fs.existsSync(join(node.folder, "hooked"))]).toEqual([slotStep, false]);
  });

  it("that refuses connections fails a backup before its hook, with the reason", async () => {
    lowerLimits({ openingMs: 25_000 });
    const node = new Node();
    node.isRunning = true;
    const location = bucketAt(await findFreePort());
    const { fault = "" } = await node.run(backup, location, hooked);
    expect([parseSilentStore(fault), fault]).toEqual([location, expect.stringContaining("connection refused")]);
    expect(fs.existsSync(join(node.folder, "hooked"))).toBe(false);
  });

  it.skipIf(!canRunS3())("that falls silent during the upload ends the backup, although restic prints its status", async () => {
    lowerLimits({ noticeMs: 500, workingMs: 4_000 });
    const node = new Node();
    const forward = await node.startBucket();
    const server = createServer((incoming, response) => incoming.url?.includes("/data/") === true || forward(incoming, response));
    const job = await node.begin(backup, bucketAt(await listen(server)));
    expect((await job.end()).fault).toContain("does not answer (no progress for 4 s");
  });

  it("gives the slots of jobs that wait for a lock to its other repositories", async () => {
    const node = new Node();
    const locked = join(node.folder, "locked");
    makeQuickRepository(node.local, secret);
    makeQuickRepository(locked, secret).leaveLock("stranger", Date.now());
    const waiting = await node.begin(backup, locked);
    await node.begin(backup, locked, { volume: "db.1.data" });
    expect((await node.run(backup, node.local, { volume: "web.0.data" })).fault).toBeUndefined();
    expect(waiting.step()).toContain("a lock of stranger");
  });

  it("is checked and pruned only by the upkeeps whose orders say so", async () => {
    const node = new Node();
    makeQuickRepository(node.local, secret);
    await node.run(backup, node.local);
    node.beforeRestic(`echo $1 >>${node.folder}/verbs`);
    const policy = { ...defaultBackupPolicy, keep: { last: 1 } };
    await node.run({ kind: "verify", upkeep: true }, node.local, { policy, round: { checked: [], prunedLater: ["shared"] } });
    await node.run({ kind: "verify", upkeep: true }, node.local, { policy, round: { checked: ["shared"], prunedLater: [] } });
    const verbs = fs.readFileSync(join(node.folder, "verbs"), "utf8").match(/check|forget|prune/g);
    expect(verbs).toEqual(["check", "forget", "forget", "prune"]);
  });

  it("is listed only before and after the rules of an upkeep, since each start of restic derives the key anew", async () => {
    const node = new Node();
    makeQuickRepository(node.local, secret);
    await node.run(backup, node.local);
    node.beforeRestic(`echo $1 >>${node.folder}/verbs`);
    await node.run({ kind: "verify", upkeep: true }, node.local, { policy: { ...defaultBackupPolicy, keep: { last: 1 } } });
    expect(fs.readFileSync(join(node.folder, "verbs"), "utf8")).toBe("snapshots\ncheck\nforget\nsnapshots\nprune\n");
  });

  it("holds up no snapshot of a volume while it is checked", async () => {
    const node = new Node();
    makeQuickRepository(node.local, secret);
    node.beforeRestic('[ "$1" != check ] || exec sleep 600');
    const upkeep = await node.begin({ kind: "verify", upkeep: true }, node.local);
    expect(await node.run({ kind: "snapshot", name: "now" }, node.local)).toMatchObject({ snapshots: ["now"] });
    expect(await node.run({ kind: "remove-snapshot", name: "now" }, node.local)).toEqual({ snapshots: [] });
    await expect.poll(upkeep.step, { timeout: 50_000 }).toContain("verifying");
  });
});

describe.skipIf(pathOf("restic") === undefined)(
  "a read-only repository gives a restore, and fails a backup before its hook:",
  () => {
    async function expectReadOnly(node: Node, location: string, forbidWrites: () => void): Promise<void> {
      const job = await node.begin(backup, location);
      const made = await job.end();
      forbidWrites();
      expect([await node.run(restoreOf(made), location), fs.readFileSync(node.fileOf("db.0.data"), "utf8")]).toEqual([
        {},
        job.id,
      ]);
      node.isRunning = true;
      expect((await node.run(backup, location, hooked)).fault).toContain("the repository is read-only for this node");
      expect(fs.existsSync(join(node.folder, "hooked"))).toBe(false);
    }

    it.skipIf(!canMount())("a folder", async () => {
      const node = new Node();
      makeQuickRepository(node.local, secret);
      const mounted = `exec unshare --mount sh -c 'mount --bind -o ro ${node.local} ${node.local} && exec "$@"' sh $restic "$@"`;
      await expectReadOnly(node, node.local, () => node.beforeRestic(mounted));
    });

    it.skipIf(!canRunS3())("a bucket", async () => {
      const node = new Node();
      const forward = await node.startBucket();
      let mayWrite = true;
      // rclone has no key that may only read, so this gives Amazon's answer for one.
      const server = createServer((incoming, response) => {
        if (mayWrite || ["GET", "HEAD"].includes(incoming.method ?? "")) forward(incoming, response);
        else response.writeHead(403).end("<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>");
      });
      await expectReadOnly(node, bucketAt(await listen(server)), () => (mayWrite = false));
    });
  },
);

it.skipIf(pathOf("restic") === undefined || !canRunS3() || !hasProxy)(
  "restic and the agent reach a bucket through the proxy, which alone knows its name, and restic trusts SSL_CERT_FILE",
  async () => {
    const node = new Node();
    const at = (name: string): string => join(node.folder, name);
    const forward = await node.startBucket();
    const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=store";
    execFileSync("openssl", `${words} -addext subjectAltName=DNS:store.test`.split(" "), { cwd: node.folder, stdio: "ignore" });
    const httpsPort = await listen(
      createHttpsServer({ cert: fs.readFileSync(at("cert")), key: fs.readFileSync(at("key")) }, forward),
    );
    const httpPort = await listen(createServer(forward));
    const proxyPort = await findFreePort();
    fs.writeFileSync(at("hosts"), "127.0.0.1 store.test\n");
    fs.writeFileSync(at("conf"), `Listen 127.0.0.1\nPort ${proxyPort}\nBasicAuth joe s3cret\nLogLevel Critical\n`);
    const start = "mount --bind hosts /etc/hosts && exec tinyproxy -d -c conf";
    const proxy = spawn("unshare", ["-rm", "sh", "-c", start], { cwd: node.folder, stdio: "ignore" });
    onTestFinished(() => void proxy.kill("SIGKILL"));
    await vi.waitFor(() => once(connect(proxyPort, "127.0.0.1").end(), "connect"), { timeout: 20_000 });
    for (const name of ["https_proxy", "http_proxy"]) vi.stubEnv(name, `http://joe:s3cret@127.0.0.1:${proxyPort}`);
    vi.stubEnv("SSL_CERT_FILE", at("cert"));

    expect((await node.run(backup, `s3:https://store.test:${httpsPort}/bucket/db`)).fault).toBeUndefined();
    const repository = { location: `s3:http://store.test:${httpPort}/bucket/db`, region: "us-east-1" };
    const setting = {
      repository,
      secret: () => Promise.resolve(secret),
      runFolder: node.folder,
      signal: AbortSignal.timeout(20_000),
    };
    fs.writeFileSync(join(node.folder, "note"), "text");
    await (await openFiles(setting)).put("note", join(node.folder, "note"));
    expect(fs.readFileSync(at("s3/bucket/db/note"), "utf8")).toBe("text");
  },
);
