import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseNodeFile, type NodeFile } from "@aether/core/internal/config/node-file";
import { conditionsOf } from "@aether/core/internal/cluster/cloud-instance-condition/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { clusterId, firstMembers, memberOf, RulesBench } from "@aether/core/internal/testing/rules-bench";
import { InstanceGone, InstanceWanted } from "@aether/core/internal/cluster/cloud-instance/events";
import { tableName } from "@aether/core/internal/kernel/world";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import type { Answer } from "@aether/store/internal/types";
import { afterAll, describe, expect, it, vi } from "vitest";
import { MemberConfiguration } from "../../cluster/configuration/member-configuration.ts";
import { makeLog } from "../../base/process/log.ts";
import { Runner } from "../../cluster/runner/runner.ts";
import { ManualStore } from "../../cluster/runner/testing/manual-store.ts";
import { later } from "./calls.ts";
import { connectCloud } from "./connect.ts";
import { cloudInstanceController, type CloudConnection, type CloudPort, type CloudRequest } from "./controller.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-fleet-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const settings = { cloud: { provider: "hetzner", region: "fsn1", instance_type: "cx23" } };
const secret = "a-secret-of-32-bytes-and-of-nobody";

/** The file of a member whose enrollment wrote these; null: it was not enrolled. */
function configurationOf(files: NodeFile["fleet"]): NodeFile {
  const pem = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n";
  const parsed = parseNodeFile(
    JSON.stringify({
      cluster: { id: clusterId, name: "home" },
      node: { name: "n1", member: 1 },
      listen: { host: "127.0.0.1", port: 7400 },
      advertise: "127.0.0.1:7400",
      dataDir: folder,
      seeds: [],
      tls: { ca: pem, certificate: pem, key: pem },
      fleet: files,
    }),
  );
  if ("errors" in parsed) throw new Error(parsed.errors.join("; "));
  return parsed.ok;
}

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o600 });
  return `file:${join(folder, name)}`;
}

/** A member that leads a cluster at this provider. */
function leader(provider: string, files: NodeFile["fleet"]) {
  const bench = new RulesBench();
  const members = firstMembers(1);
  bench.try({ type: "InitialiseCluster", id: "home", clusterId, size: 1, provider, configuration: settings, members });
  bench.try({ type: "AdmitNode", id: "n1", member: 1 }, memberOf("n1"));
  bench.try({ type: "MarkClusterReady", id: "home" });
  const said: Command[] = [];
  const submit = (command: Command): Answer => {
    said.push(command);
    const done = bench.try(command, memberOf("n1"));
    if ("rejected" in done) return { ok: false, rejection: done, leader: 1 };
    return { ok: true, index: bench.world.index, version: 1, changed: done.events.length > 0, replayed: false };
  };
  const store = new ManualStore(bench.world, (command, done) => done(submit(command)));
  const lines: string[] = [];
  const log = makeLog(
    (line) => lines.push(line),
    () => new Date(0),
  );
  const gateway = { barrier: () => Promise.resolve(1) };
  const configuration = configurationOf(files);
  const own = new MemberConfiguration({ file: configuration, path: null, token: null, log });
  const timers = makeManualClock();
  const parts = { configuration, settings: own, dialAt: (address: string) => address };
  const request: CloudRequest = {
    world: bench.world,
    machines: settings,
    submit: (command) => Promise.resolve(submit(command)),
    now: () => 0,
  };
  const connect = (asked = request) => connectCloud({ ...parts, ...asked });
  const start = async (cloud: CloudPort = { connect, onChange: (changed) => own.onChange(changed) }): Promise<Runner> => {
    const ports = { cluster: { name: "home" }, node: "n1", store, gateway, cloud, timers, clock: timers, log };
    const runner = new Runner([cloudInstanceController(ports)], ports);
    await timers.advance(0);
    return runner;
  };
  return { bench, said, lines, store, timers, connect, start };
}

describe("a member that leads in a cloud", () => {
  it("and was never enrolled says so once, in the log and to operators, and goes on", async () => {
    const { bench, said, start, lines } = leader("hetzner", null);
    const runner = await start();
    await expect.poll(() => conditionsOf(bench.world).troubles.length, { timeout: 20_000 }).toBe(1);
    await runner.stop();
    expect(conditionsOf(bench.world).troubles).toMatchObject([{ area: "credentials", tag: "Credentials", code: "n1" }]);
    expect(said).toHaveLength(1);
    expect(lines.filter((line) => line.includes("fleet-credentials"))).toHaveLength(1);
  });

  it("tells why it cannot, and no secret with it", async () => {
    const clusterSecret = file("secret", `${secret}\n`);
    const broken = file("broken.json", '{"HCLOUD_TOKEN": "hetzner-token-of-nobody');
    for (const [files, why] of [
      [{ clusterSecret: `file:${join(folder, "missing")}`, providerEnv: null }, /cannot be read: ENOENT/],
      [{ clusterSecret, providerEnv: broken }, /cannot be read: they are no JSON/],
      [{ clusterSecret, providerEnv: file("other.json", '{"HCLOUD_TOKEN": ""}') }, /HCLOUD_TOKEN/],
    ] as const) {
      const made = await leader("hetzner", files).connect();
      expect(made).toMatchObject({ why: expect.stringMatching(why) as string });
      expect(JSON.stringify(made)).not.toMatch(/of-nobody/);
    }
  });

  it("and has what its enrolment wrote makes its executor, and ends an earlier leader's complaint", async () => {
    const files = {
      clusterSecret: file("secret", `${secret}\n`),
      providerEnv: file("env.json", '{"HCLOUD_TOKEN": "t0ken-of-nobody"}'),
    };
    const { bench, start } = leader("hetzner", files);
    const condition = { area: "credentials", tag: "Credentials", code: "n2", requestId: "", message: "n2 has none" };
    bench.try({ type: "RaiseInstanceCondition", id: "home", ...condition }, memberOf("n2"));
    const runner = await start();
    await expect.poll(() => conditionsOf(bench.world).troubles, { timeout: 20_000 }).toEqual([]);
    await runner.stop();
  });

  it("reads no row while nothing changes, and a few when one of 500 instances does", async () => {
    const { bench, store, timers, start } = leader("hetzner", null);
    const wanted = { zone: "fsn1", size: "cx23", spec: "", why: "test", provider: "hetzner" } as const;
    for (let at = 0; at < 500; at++) {
      const gone = InstanceGone.of(`a${at}`, { attempt: 1, how: "test", fruitless: 0 });
      bench.world.apply([InstanceWanted.of(`a${at}`, { ...wanted, attempt: 1 }), gone]);
    }
    const call = vi.fn<CloudConnection["call"]>(() => Promise.resolve(later(null)));
    const places = { zones: ["fsn1"], sizes: ["cx23"], healAfterMs: null };
    const cloud = {
      settings: places,
      specDigest: () => "",
      agentTokenHash: () => "",
      call,
      tasks: [],
      close: () => Promise.resolve(),
    };
    const runner = await start({ connect: () => Promise.resolve(cloud), onChange: () => () => undefined });
    const get = vi.spyOn(bench.world, "get");
    const all = vi.spyOn(bench.world, "all");
    await timers.advance(300_000);
    expect([get.mock.calls, all.mock.calls]).toEqual([[], []]);
    bench.world.apply([InstanceWanted.of("a7", { ...wanted, attempt: 2 })]);
    store.announce(["instance/a7", "cluster/home"]);
    await timers.advance(3_000);
    expect(call.mock.calls.map(([{ node }]) => node)).toEqual(["a7", "a7"]);
    expect(new Set(get.mock.calls.map(([, id]) => id))).toEqual(new Set(["a7", "home"]));
    expect(all.mock.calls.map(([table]) => tableName(table))).not.toContain("instance");
    await runner.stop();
  });
});
