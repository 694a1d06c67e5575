import { Agent, request } from "node:https";
import { connect, type Socket } from "node:net";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Role } from "@aether/core/internal/kernel/event";
import { deriveCa, type ClusterCa } from "../../base/pki/cluster-ca.ts";
import { clientTls } from "../../base/pki/tls.ts";
import { Connections } from "./connections.ts";
import { openHttpsServer, type HttpsServer } from "./https-server.ts";

const clusterId = "00112233445566778899aabbccddeeff";
/** Of 100 files 60 are other things', 16 are kept free, and 12 are for members: 12 are left for clients. */
const files = { max: 100, others: 60 };
const clientsMax = 12;

describe("connections when files run out", () => {
  let ca: ClusterCa;
  let server: HttpsServer;
  const agents: Agent[] = [];
  const raw: Socket[] = [];
  const told: object[] = [];
  const held = new Set<() => void>();
  /** The server's ends. */
  const open = new Set<Socket>();

  /** One client's connection, kept alive. */
  const client = async (role: Role): Promise<(path?: string) => Promise<number>> => {
    const issued = await ca.issue({ clusterId, role, name: "someone", hosts: [], days: 1 });
    const agent = new Agent({ ...clientTls({ ca: ca.certificate, ...issued }, { clusterId }), keepAlive: true, maxSockets: 1 });
    agents.push(agent);
    return (path = "/v1/settings") =>
      new Promise((resolve) => {
        const req = request({ agent, host: "127.0.0.1", port: server.port, path }, (res) => {
          res.resume();
          res.once("end", () => resolve(res.statusCode ?? 0));
        });
        req.once("error", () => resolve(0));
        req.end();
      });
  };

  beforeAll(async () => {
    ca = await deriveCa("the secret", "test");
    const tls = { ca: ca.certificate, ...(await ca.issue({ clusterId, role: "member", name: "n1", hosts: [], days: 1 })) };
    const connections = new Connections({
      openFilesMax: () => files.max,
      openFiles: () => files.others + open.size,
      now: () => performance.now(),
      onFull: (facts) => told.push(facts),
    });
    const arrived = connections.arrived.bind(connections);
    connections.arrived = (socket) => {
      open.add(socket);
      socket.once("close", () => open.delete(socket));
      arrived(socket);
    };
    server = await openHttpsServer({
      host: "127.0.0.1",
      port: 0,
      tls,
      clusterId,
      connections,
      onRefused: () => undefined,
      onRequest: (req, res) => {
        if (req.url === "/v1/nodes") held.add(() => res.end("{}"));
        else res.end("{}");
      },
      onUpgrade: (_req, socket) => socket.destroy(),
    });
  });
  afterAll(async () => {
    for (const end of held) end();
    for (const agent of agents) agent.destroy();
    for (const socket of raw) socket.destroy();
    await server.close();
  });

  it("a client that is idle makes room for another, and members always have some", async () => {
    for (let i = 0; i < 3 * clientsMax; i++) expect(await (await client("viewer"))()).toBe(200);
    expect(told).toEqual([{ clients: clientsMax + 1, clients_max: clientsMax, open_files_max: files.max }]);
    for (let i = 0; i < 5; i++) expect(await (await client("member"))("/v1/settings")).toBe(200);
  });

  it("one more than there is room for is told so, while all others are in use", async () => {
    for (let i = 0; i < clientsMax; i++) void (await client("operator"))("/v1/nodes");
    await expect.poll(() => held.size).toBe(clientsMax);
    expect(await (await client("operator"))()).toBe(503);
    for (const end of held) end();
    held.clear();
    expect(await (await client("operator"))()).toBe(200);
  });

  it("connections that never say who they are keep nobody out", async () => {
    for (let i = 0; i < 150; i++) raw.push(connect(server.port, "127.0.0.1").on("error", () => undefined));
    await expect
      .poll(() => raw.filter(({ closed, destroyed }) => !closed && !destroyed).length)
      .toBeLessThan(files.max - files.others);
    expect(await (await client("member"))()).toBe(200);
    expect(await (await client("viewer"))()).toBe(200);
  });
});
