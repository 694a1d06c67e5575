import { mkdtempSync, rmSync } from "node:fs";
import { Agent } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { haproxyObstacle } from "../ingress/haproxy/haproxy.ts";
import { get, startInstance } from "../ingress/testing/instance.ts";
import { HttpRelay } from "./http-relay.ts";
import { httpRelayFolder } from "./kernel.ts";
import type { Forward } from "./table.ts";

const host = "127.0.0.1";

it.skipIf((await haproxyObstacle()) !== null)(
  "a connection that is kept alive loses no request when its port becomes one of TCP, also under the next agent",
  async () => {
    const dataDir = mkdtempSync(join(tmpdir(), "aether-relay-"));
    const instance = await startInstance("a");
    const agent = new Agent({ keepAlive: true });
    onTestFinished(async () => {
      agent.destroy();
      instance.kill();
      await httpRelayFolder(dataDir).clear();
      rmSync(dataDir, { recursive: true });
    });
    const sides = [{ workload: "api", weight: 10_000, instances: [{ host, port: instance.port }] }];
    const api: Forward = { service: "api", host, port: 80, relayPort: 1, protocol: "http", isDirect: false, subnets: [], sides };
    const openRelay = () => new HttpRelay(dataDir, expect.unreachable);
    const { port = 0 } = (await openRelay().apply(host, [api])) ?? {};
    // No kernel redirects here, so the client dials HAProxy's listener as the relay's port.
    await openRelay().apply(host, [{ ...api, relayPort: port }]);
    expect(await get({ port, agent })).toMatchObject({ status: 200 });

    const relay = openRelay();
    const asTcp = { ...api, relayPort: port, protocol: "tcp", isDirect: true } as const;
    await relay.apply(host, [asTcp, { ...asTcp, service: "db", port: 5_432, relayPort: 2 }]);
    expect(await get({ port, agent })).toMatchObject({ status: 200 });
    // A port that never was one of HTTP takes no pool.
    expect(await relay.traffic("db")).toEqual([]);
  },
);
