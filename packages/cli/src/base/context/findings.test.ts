import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { serverTls } from "@aether/node/internal/base/pki/tls";
import { main } from "../../main.ts";
import { exit } from "../terminal/failure.ts";
import { processShell } from "../terminal/shell.ts";
import { saveContext } from "./contexts.ts";

it("a list and the warnings below it share one connection, which ends with the command", async () => {
  const cluster = { id: "a".repeat(32), name: "prod" };
  const ca = await deriveCa("the cluster secret", cluster.name);
  const issue = (role: "member" | "operator") => ca.issue({ clusterId: cluster.id, role, name: "x", hosts: [], days: 365 });
  const findings = ["operation", "volume"].map((noun) => ({ thing: { noun }, summary: `the ${noun} is stuck`, remedies: [] }));
  const sockets = new Set<Socket>();
  const server = createServer(serverTls({ ca: ca.certificate, ...(await issue("member")) }), ({ socket }, response) => {
    sockets.add(socket);
    response.end(JSON.stringify({ index: 1, operations: [], findings }));
  });
  server.keepAliveTimeout = 60_000;
  await once(server.listen(0, "127.0.0.1"), "listening");
  const home = mkdtempSync(join(tmpdir(), "aether-findings-"));
  onTestFinished(() => {
    server.close();
    rmSync(home, { recursive: true });
  });
  const save = (name: string, text: string): string => {
    writeFileSync(join(home, name), text);
    return join(home, name);
  };
  const { certificate, key } = await issue("operator");
  const files = { ca: save("ca", ca.certificate), certificate: save("certificate", certificate), key: save("key", key) };
  const endpoints = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  await saveContext(home, { name: cluster.name, cluster, endpoints, ...files }, true);

  let printed = "";
  const print = (text: string): void => void (printed += text);
  expect(await main(["operation", "list"], { ...processShell(true), home, env: {}, out: print, err: print })).toBe(exit.done);
  expect(printed.match(/^warning: .*/gm)).toEqual(["warning: the operation is stuck"]);
  await expect.poll(() => [...sockets].map(({ closed }) => closed)).toEqual([true]);
});
