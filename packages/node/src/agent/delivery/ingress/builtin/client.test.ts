import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import type { ProxyTable } from "../ports.ts";
import type { ProxyFolder } from "../../../helper-process/proxy-folder.ts";
import { routingOf } from "../testing/instance.ts";
import { BuiltinProxy } from "./client.ts";

it.each([
  ["0.5.0", { fault: "this proxy does not know the order" }, [false, true, true, true, true]],
  ["0.7.0", { result: 7 }, [false, false, false, true, true]],
  ["today", { result: 8 }, [false, false, false, true, false]],
])("a running proxy of %s is replaced only for a table that it may serve wrongly", async (_release, reply, outdated) => {
  const path = mkdtempSync(join(tmpdir(), "control-"));
  const server = createServer((socket) => socket.resume().end(JSON.stringify(reply)));
  await once(server.listen(join(path, "control.sock")), "listening");
  onTestFinished(() => void server.close(() => rmSync(path, { recursive: true })));
  const proxy = new BuiltinProxy({ pathOf: (name) => join(path, name) } as ProxyFolder, []);
  const plain: ProxyTable = { settings: defaultSettings, routings: { shop: routingOf([]) }, certificates: {}, challenges: {} };
  const tables: readonly ProxyTable[] = [
    plain,
    { ...plain, routings: { shop: routingOf([], { routes: [{ host: "*", path: "/", redirectHttps: true }] }) } },
    { ...plain, settings: { ...defaultSettings, trustedProxies: [] } },
    { ...plain, settings: { ...defaultSettings, trustedProxies: ["10.0.0.1"], proxyProtocol: true } },
    { ...plain, routings: { shop: routingOf([], { routes: [{ host: "*", path: "/", preflightOrigins: ["https://a.test"] }] }) } },
  ];
  expect(await Promise.all(tables.map((table) => proxy.isOutdated(table)))).toEqual(outdated);
});
