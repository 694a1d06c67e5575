/** Feeds against BIND and Consul themselves. */
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, connect, type AddressInfo } from "node:net";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { endpointOf, type EndpointRow } from "@aether/core/internal/delivery/discovery/endpoint";
import type { ZoneTarget } from "@aether/core/internal/delivery/discovery/feed-target";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ConsulSink } from "./consul-sink.ts";
import { consulProgram, digShort, freePorts, hasDig, namedProgram, startBind, startConsul } from "./testing/servers.ts";
import { ZoneSink } from "./zone-sink.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-sinks-"));
afterAll(() => rmSync(folder, { recursive: true }));

const { signal } = new AbortController();
const at = (instance: string, host: string, more: Partial<EndpointRow> = {}) =>
  endpointOf(`${instance}.00000000`, {
    node: "a1",
    pool: "default",
    host,
    ports: [{ name: "sql", protocol: "tcp", port: 5432 }],
    ...more,
  });

describe.skipIf(namedProgram === undefined || !hasDig)("a feed of a zone", () => {
  const foreign = ["mail.service A 192.0.2.25"];
  let bind: Awaited<ReturnType<typeof startBind>>;
  beforeAll(async () => void (bind = await startBind(join(folder, "bind"), "mail.service.aether A 192.0.2.25\n")));
  afterAll(() => bind.stop());
  const sink = (changes: Partial<ZoneTarget> = {}, secret = bind.keyFile, owner = "home/lan") => {
    const names = { zone: "example.test", domain: "aether.example.test", keyName: "aether", secret: "${secrets:dns/lan}" };
    return new ZoneSink(
      { type: "dns", server: bind.server, algorithm: "hmac-sha256", tenants: [], ...names, ...changes },
      { owner, secret, signal },
    );
  };

  it("adds, changes and removes its own names, and leaves a taken one alone", async () => {
    const first = sink();
    expect(await first.sync([at("db.0", "10.0.0.1"), at("db.1", "fd00::1"), at("mail.0", "10.0.0.9")])).toMatch(
      /somebody else .*: mail.service.aether.example.test$/,
    );
    expect(await digShort(bind.server, "db.service.aether.example.test", "AAAA")).toEqual(["fd00::1"]);
    await first.sync([at("db.0", "10.0.0.2")]);
    expect((await bind.transfer()).filter((line) => !line.endsWith('TXT "aether-feed=home/lan"'))).toEqual([
      "_sql._tcp.db.service SRV 1 1 5432 db.0.instance",
      "db.0.instance A 10.0.0.2",
      "db.0.instance SRV 1 1 5432 db.0.instance",
      "db.service A 10.0.0.2",
      "db.service SRV 1 1 5432 db.0.instance",
      ...foreign,
    ]);
  });

  it("is resumed from the zone alone, and not by another feed", async () => {
    const before = await bind.transfer();
    const serial = () => digShort(bind.server, "example.test", "SOA");
    const serialBefore = await serial();
    await sink().sync([at("db.0", "10.0.0.2")]);
    await sink({}, bind.secret, "away/lan").sync([]);
    expect([await bind.transfer(), await serial()]).toEqual([before, serialBefore]);
    await sink().sync([]);
    expect(await bind.transfer()).toEqual(foreign);
  });

  it("does not take a name that somebody has made since it read the zone", async () => {
    const early = sink();
    const other = sink({}, bind.secret, "away/lan");
    await early.sync([]);
    await other.sync([at("db.0", "10.9.9.9")]);
    await expect(early.sync([at("db.0", "10.0.0.1")])).rejects.toThrow("YXDOMAIN");
    await other.sync([]);
  });

  it("copes with more than fits one message or one name", async () => {
    await sink().sync(Array.from({ length: 1_000 }, (_, n) => at(`web.${n}`, `10.1.${n >> 8}.${n & 255}`)));
    expect(await digShort(bind.server, "+tcp", "web.service.aether.example.test")).toHaveLength(100);
    expect(await digShort(bind.server, "web.999.instance.aether.example.test")).toEqual(["10.1.3.231"]);
    await sink().sync([]);
    expect(await bind.transfer()).toEqual(foreign);
  });

  it("names what is wrong, and never the secret", async () => {
    const one = [at("db.0", "10.0.0.1")];
    await expect(sink({}, "d3Jvbmc=").sync(one)).rejects.toThrow("BADSIG");
    await expect(sink({ algorithm: "hmac-sha512" }).sync(one)).rejects.toThrow("BADKEY");
    await expect(sink({ zone: "other.test" }).sync(one)).rejects.toThrow("does not have that zone");
    await expect(sink({ zone: "closed.test", domain: "closed.test" }).sync(one)).rejects.toThrow(
      "allow the key aether to update it",
    );
    await expect(sink({ server: `127.0.0.1:${(await freePorts(1))[0]}` }).sync(one)).rejects.toThrow(
      "cannot reach it (ECONNREFUSED)",
    );
    expect(() => sink({}, "hunter2!")).toThrow(/^\$\{secrets:dns\/lan\} is neither Base64 nor a key file of tsig-keygen$/);
  });

  it("refuses a zone that was changed on its way", async () => {
    const proxy = createServer((client) => {
      const server = connect(Number(bind.server.split(":")[1]), "127.0.0.1");
      client.on("error", () => undefined).pipe(server);
      server.on("data", (bytes: Buffer) => client.write(Buffer.from(bytes.toString("latin1").replace("mail", "nail"), "latin1")));
    }).listen(0, "127.0.0.1");
    await once(proxy, "listening");
    await expect(sink({ server: `127.0.0.1:${(proxy.address() as AddressInfo).port}` }).sync([])).rejects.toThrow(
      "wrong signature",
    );
    proxy.close();
  });
});

describe.skipIf(consulProgram === undefined)("a feed of Consul", () => {
  let consul: Awaited<ReturnType<typeof startConsul>>;
  beforeAll(async () => void (consul = await startConsul(join(folder, "consul"))));
  afterAll(() => consul.stop());
  const sink = (secret: string = consul.token, owner = "home/lan") =>
    new ConsulSink(
      { type: "consul", url: consul.url, secret: "${secrets:consul/token}", tenants: [] },
      { owner, secret, signal },
    );
  async function healthy(): Promise<readonly string[]> {
    const found = (await (await consul.call("health/service/db?passing")).json()) as {
      Service: { Address: string; Port: number };
    }[];
    return found.map(({ Service }) => `${Service.Address}:${Service.Port}`).toSorted();
  }

  it("follows the instances, is resumed, and removes only its own", async () => {
    const theirs = { ID: "theirs", Service: "db", Address: "10.9.9.9", Port: 1 };
    const first = sink();
    await first.sync([at("db.0", "10.0.0.1"), at("db.1", "10.0.0.2")]);
    await consul.call("catalog/register", {
      Node: "aether-home-lan",
      Address: "192.0.2.1",
      SkipNodeUpdate: true,
      Service: theirs,
    });
    await first.sync([at("db.0", "10.0.0.3")]);
    expect(await healthy()).toEqual(["10.0.0.3:5432", "10.9.9.9:1"]);
    await sink().sync([]);
    expect(await healthy()).toEqual(["10.9.9.9:1"]);
    await consul.call("catalog/deregister", { Node: "aether-home-lan", ServiceID: "theirs" });
    await sink().sync([]);
    expect(await (await consul.call("catalog/node/aether-home-lan")).json()).toBeNull();
  });

  it("names a wrong token, and a node that is somebody else's", async () => {
    await expect(sink("wrong").sync([at("db.0", "10.0.0.1")])).rejects.toThrow("the token needs node:write");
    expect(() => sink("hunter\n2")).toThrow(/^\$\{secrets:consul\/token\} is no token/);
    await consul.call("catalog/register", { Node: "aether-home-taken", Address: "10.9.9.9" });
    await expect(sink(consul.token, "home/taken").sync([])).rejects.toThrow("that this feed has not made");
  });
});
