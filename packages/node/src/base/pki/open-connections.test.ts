import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { connect, createServer, type TLSSocket } from "node:tls";
import { expect, it, onTestFinished } from "vitest";
import { deriveCa, type ClusterCa } from "./cluster-ca.ts";
import { OpenConnections } from "./open-connections.ts";
import { serverTls } from "./tls.ts";

const who = { clusterId: "ab".repeat(16), role: "member", name: "n1", hosts: [], days: 1 } as const;

it("closes connections of a retired CA, also one that ends its handshake late, and none of a rotation that follows", async () => {
  const [old, now, next] = await Promise.all([deriveCa("old", "prod"), deriveCa("now", "prod"), deriveCa("next", "prod")]);
  let trusted = old.certificate + now.certificate;
  const connections = new OpenConnections(() => trusted);
  const server = createServer(serverTls({ ca: trusted + next.certificate, ...(await now.issue(who)) }));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const accept = async (ca: ClusterCa): Promise<TLSSocket> => {
    const { certificate: cert, key } = await ca.issue(who);
    const client = connect({
      host: "127.0.0.1",
      port: (server.address() as AddressInfo).port,
      cert,
      key,
      rejectUnauthorized: false,
    });
    onTestFinished(() => void client.destroy());
    client.on("error", () => undefined);
    const [socket] = (await once(server, "secureConnection")) as [TLSSocket];
    connections.add(socket.on("error", () => undefined));
    return socket;
  };
  const sockets = [await accept(old), await accept(now)];
  trusted = now.certificate;
  await connections.closeUntrusted();
  trusted += next.certificate;
  sockets.push(await accept(old), await accept(next));
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true, false, true, false]);
});
