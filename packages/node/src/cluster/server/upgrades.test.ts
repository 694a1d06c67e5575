import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { afterEach, expect, it } from "vitest";
import { StreamConnection } from "../client/stream-connection.ts";
import { clientTls, serverTls } from "../../base/pki/tls.ts";
import { clusterId, makeLab } from "../transport/testing/transport-lab.ts";
import type { Call } from "./https-server.ts";
import type { StreamDeps } from "../gateway/stream-session.ts";
import { makeUpgrades } from "./upgrades.ts";

const { cleanup, material, startRelay, tearDown } = makeLab();
afterEach(tearDown);

it("a command stream outlasts a request that takes five seconds to arrive", { timeout: 60_000 }, async () => {
  const upgrades = makeUpgrades();
  const call = { caller: { role: "operator", name: "test" } } as Call;
  const deps = { node: "n1", leader: () => null, gateway: {}, registry: { command: () => undefined } } as unknown as StreamDeps;
  const server = createServer(serverTls(await material("n1")));
  server.on("upgrade", (request, socket, head) => upgrades.stream(request, socket, head, call, deps));
  await once(server.listen(0, "127.0.0.1"), "listening");
  cleanup.push(() => {
    upgrades.close();
    return once(server.close(), "close");
  });
  const relay = await startRelay((server.address() as AddressInfo).port);
  relay.throttle(200_000);
  const tls = clientTls(await material("n2"), { clusterId });

  const outcome = await new Promise<string>((resolve) => {
    const connection = new StreamConnection(relay.address, tls, {
      opened: () => connection.send([1, { type: "Unknown", id: "k", value: "x".repeat(1_000_000) }]),
      answered: () => resolve("answered"),
      tooLarge: () => resolve("too large"),
      closed: resolve,
    });
  });

  expect(outcome).toBe("answered");
});
