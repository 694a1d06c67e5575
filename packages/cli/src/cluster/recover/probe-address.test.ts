import { createServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { probeAddress } from "@aether/node/internal/cluster/client/probe-address";
import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { observeOldMembers, type OldMembers } from "./old-members.ts";

const clusterId = "ab".repeat(16);
const servers: Server[] = [];
const sockets: Socket[] = [];

async function listen(server: Server, host = "127.0.0.1"): Promise<string> {
  servers.push(server);
  server.on("connection", (socket: Socket) => sockets.push(socket));
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  const { port } = server.address() as { readonly port: number };
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

async function nobodyAt(host: string): Promise<string> {
  const server = createServer();
  const address = await listen(server, host);
  await new Promise((resolve) => server.close(resolve));
  return address;
}

describe("an address of an old member", () => {
  let member = { certificate: "", key: "" };
  beforeAll(async () => {
    const ca = await deriveCa("a secret of this test", "home");
    member = await ca.issue({ clusterId, role: "member", name: "n3", hosts: [], days: 1 });
  });
  afterAll(async () => {
    for (const socket of sockets) socket.destroy();
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  });
  const tls = () => createTlsServer({ cert: member.certificate, key: member.key });

  it("where a member shows its certificate is that member's, over IPv6 too", async () => {
    expect(await probeAddress(await listen(tls()), clusterId)).toEqual({ is: "member", name: "n3" });
    expect(await probeAddress(await listen(tls(), "::1"), clusterId)).toEqual({ is: "member", name: "n3" });
    expect(await probeAddress(await listen(tls()), "cd".repeat(16))).toMatchObject({ is: "somebody" });
  });

  it("that accepts connections is somebody's, whatever becomes of them", async () => {
    const silent = await listen(createServer());
    const closing = await listen(createServer((socket) => socket.destroy()));
    const babbling = await listen(createServer((socket) => socket.on("error", () => undefined).end("220 mail\r\n")));
    for (const address of [silent, closing, babbling])
      expect(await probeAddress(address, clusterId), address).toMatchObject({ is: "somebody" });
  });

  it("is nobody's only when this computer refuses at its own port", async () => {
    expect(await probeAddress(await nobodyAt("127.0.0.1"), clusterId)).toEqual({ is: "nobody" });
    expect(await probeAddress(await nobodyAt("::1"), clusterId)).toEqual({ is: "nobody" });
    expect(await probeAddress("::1:7401", clusterId)).toMatchObject({ is: "unknown" });
  });

  it("leaves a doubt about whoever cannot be asked, and none about who is surely not there", async () => {
    const gone = await nobodyAt("127.0.0.1");
    const silent = await listen(createServer());
    const alive = tls();
    const members = [
      { name: "n1", member: 1, address: gone },
      { name: "n2", member: 2, address: silent },
      { name: "n3", member: 3, address: await listen(alive) },
      { name: "n4", member: 4, address: gone },
      { name: "n5", member: 5, address: null },
      { name: "n6", member: 6, address: null },
    ];
    const old: OldMembers = { clusterId, quorums: [[1, 2, 3, 4, 5]], asOf: 9, members };
    const seen = await observeOldMembers(old, null, (name) => Promise.resolve(name === "n4" ? "runs as process 12" : null));
    expect(seen.answers.map(({ node }) => node)).toEqual(["n3"]);
    expect(seen.doubts).toEqual([
      { name: "n2", why: expect.stringContaining(`${silent} accepts connections`) as string },
      { name: "n4", why: "runs as process 12" },
      { name: "n5", why: expect.stringContaining("nothing here says at which address") as string },
    ]);
  });
});
