import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir, totalmem } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { NodeWork } from "../agent/node-work.ts";
import { Launcher } from "../agent/workloads/runtime/launcher.ts";
import { assignmentOf } from "../agent/workloads/runtime/testing/task.ts";
import { endWorkIn } from "../cluster/configuration/agent-folder.ts";
import { clock, openWork, order } from "./testing/open-work.ts";

const id = "web.0.aa";
const never = { when: "never", attempts: null, delayMs: 0, delayMaxMs: 0 } as const;
const health = { intervalMs: 100, timeoutMs: 10_000, graceMs: 20_000, failures: 1 };
let dataDir: string;
let work: NodeWork;

async function openAgent(): Promise<void> {
  work = await openWork(dataDir);
}

const show = (things: Record<string, unknown>, leaseUntil = 0): void => order(work, things, leaseUntil);
const placed = (script: string, template: Partial<Template> = {}, changes: Partial<Assignment> = {}) => ({
  [`placement/${id}`]: assignmentOf(
    {
      command: ["sh", "-c", script],
      restart: never,
      resources: { cpuMillis: 1_000, memoryBytes: 256 * MiB, diskBytes: MiB },
      ...template,
    },
    changes,
  ),
});
const eventually = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 20_000, interval: 20 });
const report = () => work.observe().states[`placement/${id}`] as PlacementReport;
const reaches = (wanted: Partial<PlacementReport>) => eventually(() => expect(report()).toMatchObject(wanted));
const output = (): string => textIn(work.logFile(id) ?? "");
const place = () => ({ id, folder: join(dataDir, "tasks", id) });
const located = () => new Launcher(dataDir).locate(place());

function put(path: string, text: string): void {
  mkdirSync(dirname(join(dataDir, path)), { recursive: true });
  writeFileSync(join(dataDir, path), text, { mode: 0o755 });
}

beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), "aether work's-"));
  return openAgent();
});

afterEach(async () => {
  await work.close();
  await endWorkIn(dataDir, "kill");
  rmSync(dataDir, { recursive: true });
});

describe("a process on a node", () => {
  it("answers at the reported address, and fails when its http check does", async () => {
    const content = `let status = 200;
      require("http").createServer((q, a) => a.writeHead(q.url === "/break" ? (status = 503) : status).end(process.env.AETHER_INSTANCE))
        .listen(process.env.PORT, process.env.AETHER_HOST);`;
    const files = [{ path: "app/main.cjs", content, mode: 0o644 }];
    show(
      placed("exec node app/main.cjs", {
        files,
        ports: [{ name: "web", protocol: "http" }],
        health: { ...health, type: "http", path: "/ü b" },
      }),
    );
    await reaches({ phase: "running", health: "healthy", host: "127.0.0.1" });
    const url = `http://127.0.0.1:${report().ports[0]?.port}`;
    expect(await (await fetch(`${url}/break`)).text()).toBe("web.0");
    await reaches({ phase: "failed", message: "its health check failed: the request was answered with 503: web.0" });
    await expect(fetch(url)).rejects.toThrow("fetch failed");
  });

  it("is checked with its route's host and its headers, and shows the answer without the secret", async () => {
    put("secrets/token", "tok-8f3a1c9e\n");
    const content = `require("http").createServer(({ headers: h }, a) => a
      .writeHead(require("fs").existsSync("up") ? 200 : 503, { "content-type": "text/html" })
      .end("<h1>" + [h.host, h["x-forwarded-proto"], h.authorization, h.authorization.length].join("\\n") + "</h1>")).listen(process.env.PORT);`;
    show(
      placed("exec node main.cjs", {
        files: [{ path: "main.cjs", content, mode: 0o644 }],
        ports: [{ name: "web", protocol: "http" }],
        readiness: { ...health, graceMs: 0, type: "http", headers: { Authorization: "Bearer ${secrets:token}" } },
        checkRoute: { host: "shop.example.test", isTls: true },
      }),
    );
    const message = "its readiness check failed: the request was answered with 503: shop.example.test https Bearer *** 19";
    await reaches({ phase: "running", health: "unhealthy", message });
    await (
      await work.exec(id, { command: ["touch", "up"] })
    ).exited;
    await reaches({ phase: "running", health: "healthy", message: "", restarts: 0 });
  });

  it("shows the errors of a failed check command, without the secret", async () => {
    put("secrets/db", "hunter2");
    const command = ["sh", "-c", 'echo connecting; echo first >&2; echo "wrong password $WORD for db" >&2; exit 2'];
    show(
      placed("exec sleep 60", {
        environment: { WORD: "${secrets:db}" },
        health: { ...health, type: "exec", command, graceMs: 0 },
      }),
    );
    await reaches({
      phase: "failed",
      message: "its health check failed: the command exited with code 2: first wrong password *** for db",
    });
  });

  it("fails a tcp check while nothing listens", async () => {
    show(placed("exec sleep 60", { ports: [{ name: "db", protocol: "tcp" }], health: { ...health, type: "tcp", graceMs: 0 } }));
    await reaches({ phase: "failed", health: "unhealthy" });
    expect(report().message).toContain("nothing listens on");
  });

  it("gets its tenant's secrets, which reach no file on disk", async () => {
    put("secrets/db", "the operator's");
    put("secrets/tenants/acme/db", "\uFEFFs3cr'et $HOME\r\n");
    const template: Partial<Template> = {
      environment: { WORD: "${secrets:db} ${HOME} $${secrets:db}" },
      files: [{ path: "conf/db", content: "${secrets:db}", mode: 0o400 }],
      health: { ...health, type: "exec", command: ["test", "-e", "conf/db"] },
    };
    show(placed("touch ready; exec sleep 60", template, { tenant: "acme" }));
    await reaches({ health: "healthy" });
    const { stdout } = await work.exec(id, { command: ["sh", "-c", 'cat conf/db; echo "|$WORD"'] });
    expect((await stdout.toArray()).join("")).toBe("s3cr'et $HOME|s3cr'et $HOME ${HOME} ${secrets:db}\n");
    expect(execFileSync("grep", ["-rl", "s3cr", "."], { cwd: dataDir, encoding: "utf8" })).toBe("./secrets/tenants/acme/db\n");
  });

  it.each([
    [{ command: ["./nothing"] }, "./nothing is missing or not executable"],
    [
      { environment: { A: "${secrets:db}" } },
      "the cluster has no secret tenants/acme/db, and the file secrets/tenants/acme/db is not in the agent's data folder; " +
        "see: aether secret set --help",
    ],
    [{ environment: { A: "${secrets:a/../../../db}" } }, "${secrets:a/../../../db} is no path of a secret"],
  ])("is refused with %j", async (template, message) => {
    put("secrets/db", "the operator's");
    show(placed("true", template, { tenant: "acme" }));
    await reaches({ phase: "refused", message });
  });

  it("runs an artifact by itself, and keeps its volume until that is ordered deleted", async () => {
    put("cached", '#!/bin/sh\necho "$AETHER_NODE $AETHER_DUE_AT" >data/out; cat "$AETHER_VOLUME_MY_DATA/out"');
    const volumes = [{ name: "my-data", path: "data", sizeBytes: MiB, driver: "folder" }] as const;
    show(placed("", { command: [], artifact: { digest: "d", name: "my tool" }, volumes }, { type: "job", dueAt: 0 }));
    await reaches({ phase: "succeeded" });
    await eventually(() =>
      expect(readdirSync(place().folder).filter((name) => !name.startsWith("output.log."))).toEqual(["output.log", "task.json"]),
    );
    expect(output()).toBe("box 1970-01-01T00:00:00.000Z\n");
    show({});
    await eventually(() => expect(existsSync(place().folder)).toBe(false));
    expect(readFileSync(join(dataDir, "volumes/web.0.my-data/out"), "utf8")).toContain("box");
    show({ "volume/web.0.my-data": { wanted: "deleted", index: 9, driver: "folder", sizeBytes: MiB } });
    await eventually(() => expect(work.observe().states).toEqual({ "volume/web.0.my-data": { deleted: 9 } }));
    expect(readdirSync(join(dataDir, "volumes"))).toEqual([]);
  });

  it("fails when it writes more than it has reserved", async () => {
    show(placed("head -c 3000000 /dev/urandom >big; echo done; exec sleep 60"));
    await eventually(() => expect(output()).toBe("done\n"));
    await reaches({ phase: "running" });
    await work.checkDiskUse();
    await reaches({ phase: "failed", message: "it has written 3 MiB, more than its disk reservation" });
  });
});

describe("the next agent", () => {
  async function restartAround(things: Record<string, unknown>, meanwhile: () => unknown): Promise<void> {
    show(things, clock.now() + 60_000);
    await reaches({ phase: "running" });
    await eventually(() => expect(output()).toBe("ran\n"));
    await work.close();
    await meanwhile();
    await openAgent();
    show(things);
  }

  it("keeps a singleton running under the stored lease", async () => {
    await restartAround(placed("echo ran; exec sleep 60", { singleton: true }), () => undefined);
    await reaches({ phase: "running", exit: null });
  });

  it("reports the exit code of a job that ended meanwhile", async () => {
    await restartAround(placed("echo ran; until [ -e go ]; do sleep 0.05; done; exit 7", {}, { type: "job" }), async () => {
      put(`tasks/${id}/work/go`, "");
      await eventually(() => expect(located().pid).toBeUndefined());
    });
    await reaches({ phase: "failed", exit: { code: 7, signal: null, oom: false } });
    expect(output()).toBe("ran\n");
  });

  it("starts a halted service again, although it exited with 0", async () => {
    await restartAround(placed("trap 'exit 0' TERM; echo ran; while sleep 0.1; do :; done"), async () => {
      await endWorkIn(dataDir, "halt");
      expect([located().pid, ...located().cgroups.filter(existsSync)]).toEqual([undefined]);
    });
    await reaches({ phase: "running", restarts: 0, exit: { code: 0, signal: null, oom: false } });
  });

  it("ends a task whose record is damaged, and does not start it again", async () => {
    await restartAround(placed("echo ran; exec sleep 60"), () => put(`tasks/${id}/task.json`, "{"));
    await reaches({ phase: "stopped" });
    expect(located().pid).toBeUndefined();
  });
});

it("a node bids with real inputs, and says what it lacks at this moment", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const port = `port:${(server.address() as AddressInfo).port}/tcp`;
  const met = ["process", "program:sh", "program:node", "driver:folder", `folder:${dataDir}`];
  const lacking = [port, "program:no-such", "secret:db", "volume:folder:web.0.data", "folder:/no/such", "constructor", "gpu:1"];
  const requests = [met, lacking].map((needs) => ({ pool: "default", reservation: assignmentOf().reservation, needs }));
  const bid = () => work.bid({ v: 1, pools: {}, requests }, 20_000);
  const { bids, lacks, offer } = await bid();
  expect([bids.map(Math.sign), Object.keys(lacks)]).toEqual([[1, -1], lacking]);
  expect(offer).toMatchObject({ memoryBytes: { total: totalmem() }, thermalMargin: "unknown", wear: "unknown" });
  expect(offer.load?.percent).toBeGreaterThanOrEqual(0);
  put("secrets/db", "x");
  expect((await bid()).lacks).not.toHaveProperty("secret:db");
});
