/** The drain of a member of a real etcd, whose peers never close their connections. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it, onTestFinished } from "vitest";
import { freePort } from "../../../testing/cluster-harness.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { Directory } from "../dns/directory.ts";
import { drain } from "./drain.ts";

const etcd = join(homedir(), ".cache/aether-etcd/usr/bin/etcd");
const host = "127.0.0.1";
const url = (port: number): string => `http://${host}:${port}`;
const declared = ["client", "peer"].map((name) => ({ name, protocol: "tcp" as const }));

async function startMembers() {
  const folder = mkdtempSync(join(tmpdir(), "aether-peers-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const leaving = { client: await freePort(), peer: await freePort() };
  const staying = { client: await freePort(), peer: await freePort() };
  const [pid] = Object.entries({ leaving, staying }).map(([name, { client, peer }]) => {
    const flags = [
      `--name=${name}`,
      `--data-dir=${join(folder, name)}`,
      `--initial-cluster=leaving=${url(leaving.peer)},staying=${url(staying.peer)}`,
      ...["listen-client-urls", "advertise-client-urls"].map((flag) => `--${flag}=${url(client)}`),
      ...["listen-peer-urls", "initial-advertise-peer-urls"].map((flag) => `--${flag}=${url(peer)}`),
    ];
    // In a session of its own, as under the agent.
    const child = spawn(etcd, flags, { stdio: "ignore", detached: true });
    onTestFinished(async () => void (child.kill("SIGKILL") && (await once(child, "exit"))));
    return child.pid;
  });
  const isHealthy = async () =>
    (await fetch(`${url(leaving.client)}/health`, { headers: { connection: "close" } }).catch(() => null))?.ok;
  await expect.poll(isHealthy, { timeout: 30_000 }).toBe(true);
  return { leaving, staying, pid };
}

it.skipIf(!existsSync(etcd))("waits for a client, and not for the peers or the member itself", { timeout: 90_000 }, async () => {
  const { leaving, staying, pid } = await startMembers();
  const directory = new Directory(() => undefined);
  const ports = declared.map((port) => ({ ...port, port: port.name === "peer" ? staying.peer : staying.client }));
  directory.take({ whole: true, things: { "endpoint/etcd.1.b": { node: "a2", pool: "default", host, ports } }, removed: [] });
  const task = { id: "etcd.0.a", tenant: null, host, ports: leaving, template: specOf({}, { ports: declared }).template };
  const row = { ports: [], sides: [{ workload: "etcd", weight: 10_000 }], hasContainers: false, drainMs: 60_000 };
  const client = connect(leaving.client, host);
  onTestFinished(() => void client.destroy());
  await once(client, "connect");

  const drained = drain(task as unknown as Task, { rows: () => [row], directory, cgroups: [], pid, isOver: () => false });
  expect(await Promise.race([drained, sleep(4_000, "waits")])).toBe("waits");
  client.destroy();
  expect(await Promise.race([drained, sleep(20_000, "waits", { ref: false })])).toBeUndefined();
});
