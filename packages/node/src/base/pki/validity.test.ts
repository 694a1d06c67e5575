import { createPrivateKey, X509Certificate } from "node:crypto";
import { beforeAll, describe, expect, it } from "vitest";
import { readIdentity } from "./certificate-identity.ts";
import { deriveCa, type ClusterCa } from "./cluster-ca.ts";
import { reissue } from "./reissue.ts";
import { hostsOf, lifetimeDays, checkValidity } from "./validity.ts";

const clusterId = "0123456789abcdef0123456789abcdef";
const dayMs = 86_400_000;
let ca: ClusterCa;
beforeAll(async () => (ca = await deriveCa("the secret", "prod")));

describe("a certificate", () => {
  it("is due in the last third of its life, and not valid before and after it", async () => {
    const leaf = new X509Certificate(
      (await ca.issue({ clusterId, role: "operator", name: "ann", hosts: [], days: 300 })).certificate,
    );
    const now = Date.now();
    const at = (days: number) => checkValidity(leaf, now + days * dayMs);
    expect([-1, 0, 199, 201, 299, 301].map(at)).toEqual(["notYet", "sound", "sound", "due", "due", "expired"]);
  });

  it("is issued again for the same holder, hosts, lifetime and key", async () => {
    const asked = {
      clusterId,
      role: "member",
      name: "n1",
      hosts: ["127.0.0.1", "::1", "n1.example"],
      days: 30,
      issue: 7,
    } as const;
    const first = await ca.issue(asked);
    const old = new X509Certificate(first.certificate);
    const fresh = new X509Certificate(await reissue(ca, old));
    expect(fresh.serialNumber).not.toBe(old.serialNumber);
    expect(fresh.subjectAltName).toBe(old.subjectAltName);
    expect(hostsOf(fresh)).toEqual(["127.0.0.1", "0:0:0:0:0:0:0:1", "n1.example"]);
    expect([lifetimeDays(old), lifetimeDays(fresh)]).toEqual([30, 30]);
    expect(fresh.checkPrivateKey(createPrivateKey(first.key))).toBe(true);
    expect(readIdentity(fresh, clusterId, () => false, Date.now())).toMatchObject({ role: "member", name: "n1", issue: 7 });
  });
});
