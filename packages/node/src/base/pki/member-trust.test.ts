import { X509Certificate } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { RotationRow } from "@aether/core/internal/identity/rotation/state";
import type { Phase } from "@aether/core/internal/identity/rotation/transitions";
import { caPin, casIn, issuerIn } from "./ca-bundle.ts";
import { deriveCa, deriveCaKey } from "./cluster-ca.ts";
import { MemberCertificate } from "./member-certificate.ts";

const cluster = { id: "ab".repeat(16), name: "prod" };
const oldCa = await deriveCa("old", "prod");
const newCa = await deriveCa("new", "prod");
const names = new Map([oldCa, newCa].map(({ certificate }, at) => [caPin(certificate), at === 0 ? "old" : "new"]));
const record = ({ certificate }: typeof oldCa) => ({ pin: caPin(certificate), certificate });
const rowIn = (phase: Phase, more: Partial<RotationRow> = {}) =>
  ({ number: 2, phase, previous: record(oldCa), next: record(newCa), ...more }) as RotationRow;

/** An enrolled member has the secret, a local one the key. */
async function member(kind: "enrolled" | "local") {
  const folder = mkdtempSync(join(tmpdir(), "aether-trust-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const issued = await oldCa.issue({ clusterId: cluster.id, role: "member", name: "n1", hosts: [], days: 30 });
  const signer = kind === "local" ? { "ca.key": deriveCaKey("old", "prod") } : { secret: "old\n" };
  for (const [name, text] of Object.entries({ "ca.pem": oldCa.certificate, "n1.pem": issued.certificate, ...signer }))
    writeFileSync(join(folder, name), text);
  const file = (name: string) => `file:${join(folder, name)}`;
  const read = (name: string) => readFileSync(join(folder, name), "utf8");
  const fleet = kind === "local" ? null : { clusterSecret: file("secret"), providerEnv: null };
  const tls = { ca: file("ca.pem"), certificate: file("n1.pem"), key: issued.key };
  const start = async () => {
    const material = { ca: read("ca.pem"), certificate: read("n1.pem"), key: issued.key };
    const log = { info: () => undefined, warn: () => undefined };
    const own = new MemberCertificate(material, { cluster, node: { name: "n1", member: 1 }, tls, fleet }, log);
    await own.check();
    return own;
  };
  return { folder, read, start };
}

async function stateOf(own: MemberCertificate): Promise<string> {
  const nameOf = (ca: X509Certificate | string | undefined) => (ca === undefined ? "none" : names.get(caPin(ca)));
  const shows = nameOf(issuerIn(casIn(own.ca), new X509Certificate(own.certificate)));
  const keys = (await own.caKeys()).map((key) => (key === deriveCaKey("new", "prod") ? "new" : "old"));
  const signs = nameOf((await own.authority()).certificate);
  return `trusts ${casIn(own.ca).map(nameOf).join()}; shows ${shows}; signs ${signs}; keys ${keys.join()}`;
}

const onlyOld = "trusts old; shows old; signs old; keys old";
const onlyNew = "trusts new; shows new; signs new; keys new";
const steps = [
  ["distributing", "trusts old,new; shows old; signs old; keys old,new"],
  ["reissuing", "trusts old,new; shows old; signs new; keys new,old"],
  ["switching", "trusts new,old; shows new; signs new; keys new,old"],
  ["retiring", onlyNew],
  ["done", onlyNew],
] as const;

describe("a member in a rotation", () => {
  it.each(["enrolled", "local"] as const)("that is %s does each phase, and is in it again after a restart", async (kind) => {
    const { folder, read, start } = await member(kind);
    let own = await start();
    expect(await own.follow(rowIn("distributing"))).toBe(false);
    await own.accept(rowIn("distributing"), { secret: "new" });
    expect(statSync(join(folder, "n1.pem.rotation")).mode & 0o777).toBe(0o600);
    expect(own.nextKey).toEqual(kind === "local" ? { key: deriveCaKey("new", "prod") } : { secret: "new" });
    for (const [phase, state] of steps) {
      expect([await own.follow(rowIn(phase)), await stateOf(own)]).toEqual([true, state]);
      own = await start();
      expect(await stateOf(own)).toBe(state);
    }
    const signer = kind === "local" ? "ca.key" : "secret";
    expect(readdirSync(folder).toSorted()).toEqual(["ca.pem", "n1.pem", signer].toSorted());
    expect(read(signer)).toBe(kind === "local" ? deriveCaKey("new", "prod") : "new\n");
  });

  it("takes no other secret than the log names, and no key in place of a secret that it needs", async () => {
    const own = await (await member("enrolled")).start();
    await expect(own.accept(rowIn("distributing"), { secret: "other" })).rejects.toThrow("not the secret of this rotation");
    await expect(own.accept(rowIn("distributing"), { key: "junk" })).rejects.toThrow("not the secret of this rotation");
    await expect(own.accept(rowIn("distributing"), { key: deriveCaKey("new", "prod") })).rejects.toThrow("needs the secret");
    expect(await stateOf(own)).toBe(onlyOld);
  });

  it.each([rowIn("aborted"), rowIn("distributing", { number: 3 })])(
    "forgets an aborted one, seen or missed (%#)",
    async (row) => {
      const { start, folder } = await member("enrolled");
      const own = await start();
      await own.accept(rowIn("distributing"), { secret: "new" });
      await own.follow(row);
      expect([await stateOf(own), await stateOf(await start()), readdirSync(folder).length]).toEqual([onlyOld, onlyOld, 3]);
    },
  );

  it("does not go back while its log is replayed", async () => {
    const own = await (await member("local")).start();
    await own.accept(rowIn("reissuing"), { secret: "new" });
    expect([await own.follow(rowIn("aborted", { number: 1 })), await own.follow(rowIn("distributing"))]).toEqual([false, false]);
    expect(await stateOf(own)).toBe(steps[1][1]);
  });

  it("gives no receipt while a file cannot be written, and completes the switch at its next start", async () => {
    const { start, folder } = await member("enrolled");
    const own = await start();
    await own.accept(rowIn("reissuing"), { secret: "new" });
    rmSync(join(folder, "ca.pem"));
    mkdirSync(join(folder, "ca.pem"));
    for (let tries = 0; tries < 2; tries++) await expect(own.follow(rowIn("switching"))).rejects.toThrow("EISDIR");
    rmSync(join(folder, "ca.pem"), { recursive: true });
    writeFileSync(join(folder, "ca.pem"), oldCa.certificate);
    expect(await stateOf(await start())).toBe(steps[2][1]);
  });

  it("removes the rotation file that an earlier member of its name has left", async () => {
    const { start, folder, read } = await member("local");
    const own = await start();
    await own.accept(rowIn("distributing"), { secret: "new" });
    const leftOver = read("n1.pem.rotation");
    for (const [phase] of steps) await own.follow(rowIn(phase));
    writeFileSync(join(folder, "n1.pem.rotation"), leftOver);
    expect([await stateOf(await start()), readdirSync(folder).length]).toEqual([onlyNew, 3]);
  });

  it("names a damaged rotation file without repeating it", async () => {
    const { start, folder } = await member("enrolled");
    writeFileSync(join(folder, "n1.pem.rotation"), '{"secret": hunter2');
    const { fault } = await start();
    expect(fault).toContain("n1.pem.rotation is damaged");
    expect(fault).not.toContain("hunter2");
  });
});
