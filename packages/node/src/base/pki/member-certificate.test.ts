import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { openHttpsServer } from "../../cluster/server/https-server.ts";
import { deriveCa } from "./cluster-ca.ts";
import { MemberCertificate } from "./member-certificate.ts";
import { reissue } from "./reissue.ts";
import { clientTls, tlsAgent } from "./tls.ts";

const cluster = { id: "ab".repeat(16), name: "prod" };
const request = { clusterId: cluster.id, role: "member", name: "n1", hosts: ["localhost", "::1"], days: 30 } as const;
const ca = await deriveCa("secret", cluster.name);

/** With the files of a member in a cloud, and a certificate of 30 days that was issued so many days ago. */
async function memberOfAge(days: number, secret = "secret") {
  const folder = mkdtempSync(join(tmpdir(), "aether-certificate-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  vi.setSystemTime(Date.now() - days * 86_400_000);
  const first = { ca: ca.certificate, ...(await ca.issue(request)) };
  vi.useRealTimers();
  const path = join(folder, "member.pem");
  writeFileSync(path, first.certificate);
  writeFileSync(join(folder, "secret"), `${secret}\n`);
  const logged: string[] = [];
  const log = (event: string): void => void logged.push(event);
  const fleet = { clusterSecret: `file:${join(folder, "secret")}`, providerEnv: null };
  const configuration = { cluster, node: { name: "n1", member: 1 }, tls: { ...first, certificate: `file:${path}` }, fleet };
  return { own: new MemberCertificate(first, configuration, { info: log, warn: log }), first: first.certificate, path, logged };
}

describe("a member's certificate", () => {
  afterEach(() => vi.useRealTimers());

  it.each([
    [19, 0],
    [21, 1],
    [31, 1],
    [-0.125, 1],
  ])("at an age of %d of 30 days is renewed %d times", async (age, times) => {
    const { own, first, path, logged } = await memberOfAge(age);
    await own.check();
    await own.check();
    expect(logged).toEqual(Array.from({ length: times }, () => "certificate-renewed"));
    expect(readFileSync(path, "utf8")).toBe(own.certificate);
    expect(new X509Certificate(own.certificate).subjectAltName).toBe(new X509Certificate(first).subjectAltName);
  });

  it("is kept when the secret is another, which is said once", async () => {
    const { own, first, logged } = await memberOfAge(21, "another");
    await own.check();
    await own.check();
    expect([own.certificate, logged]).toEqual([first, ["certificate-not-renewed"]]);
    expect(own.fault).toContain("not that of the CA");
  });

  it("is taken from its file only when that fits the key", async () => {
    const { own, first, path } = await memberOfAge(1);
    const fitting = await reissue(ca, new X509Certificate(first));
    for (const written of ["half a fi", (await ca.issue(request)).certificate, fitting]) {
      writeFileSync(path, written);
      await own.check();
      expect(own.certificate).toBe(written === fitting ? fitting : first);
    }
  });

  it("is shown by a server and an agent that were made before it was renewed", async () => {
    const { own } = await memberOfAge(31);
    const agent = tlsAgent(clientTls(own, { clusterId: cluster.id }), 1);
    const door = await openHttpsServer({
      host: "127.0.0.1",
      port: 0,
      tls: own,
      clusterId: cluster.id,
      onRefused: () => undefined,
      onUpgrade: () => undefined,
      onRequest: (req, res) => void res.end((req.socket as TLSSocket).getPeerX509Certificate()?.toString()),
    });
    onTestFinished(() => door.close());
    await own.check();
    const [answer] = (await once(get({ agent, host: "127.0.0.1", port: door.port, path: "/v1/member" }), "response")) as [
      IncomingMessage,
    ];
    expect(await text(answer)).toBe(own.certificate);
  });
});
