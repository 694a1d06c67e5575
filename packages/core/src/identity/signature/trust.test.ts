import { expect, it, vi } from "vitest";
import { subjectId, systemSubject, type Subject } from "./subject.ts";
import { makeKey } from "./testing/keys.ts";
import { noSigners, trustInSent, verifyTrust } from "./trust.ts";
import type { Signer } from "./signer-policy.ts";

const ada = makeKey("ada");
const bob = makeKey("bob");
const eve = makeKey("eve");
const digest = `sha256:${"a".repeat(64)}`;
const release: Subject = { namespace: "aether-release", digest, version: "0.7.0+3f9c2a71b0de" };

const verify = (signatures: string[], threshold = 1, signers: Signer[] = [ada.signer, bob.signer], subject = release) =>
  verifyTrust({
    trust: trustInSent({ policy: { signers, threshold }, endorsements: [{ subject: release, signatures }] }),
    subject,
    now: 5_000,
  });

it("counts different keys of the list, however often one signs or is listed", () => {
  expect(verify([])).toMatch(/^release 0.7.0\+3f9c2a71b0de is not signed; to sign it: aether cluster signature add/);
  expect(verify([eve.endorse(release)])).toMatch(/has no valid signature \(the key SHA256:.* is not among the signers\)/);
  expect(verify(["damaged", ada.endorse(release)])).toBeNull();
  const twice = [ada.signer, { ...ada.signer, principals: "ada at home" }, bob.signer];
  expect(verify([ada.endorse(release), ada.endorse(release)], 2, twice)).toMatch(/has 1 of the 2 signatures/);
  expect(verify([ada.endorse(release), bob.endorse(release)], 2)).toBeNull();
});

it("verifies a row's signatures once, and still minds the time and the subject", () => {
  const signatures = [ada.endorse(release)];
  const signers = [{ ...ada.signer, validBefore: 10_000 }];
  const row = { subject: release, signatures };
  const reads = vi.spyOn(signatures, "map");
  const trust = { ...noSigners, policy: { signers, threshold: 1 }, endorsementOf: () => row };
  expect([0, 5_000].map((now) => verifyTrust({ trust, subject: release, now }))).toEqual([null, null]);
  expect(verifyTrust({ trust, subject: release, now: 20_000 })).toContain("has expired");
  expect(reads).toHaveBeenCalledTimes(1);
  expect(verifyTrust({ trust, subject: { ...release, version: "0.8.0" }, now: 0 })).toContain("signed something else");
});

it("binds the namespace, the digest, the version and the manifest", () => {
  const changes = [
    { namespace: "aether-system" } as const,
    { digest: digest.replace(/a$/, "b") },
    { version: "0.8.0" },
    { manifest: digest },
  ];
  for (const other of changes.map((change) => ({ ...release, ...change }))) {
    expect(verify([ada.endorse(other)])).toMatch(/ada signed (?:something else|in another namespace)/);
    expect(verify([ada.endorse(release)], 1, [ada.signer], other)).toMatch(/is not signed/);
  }
});

it("says why a listed key does not count", () => {
  const limited = (limits: Partial<Signer>) => verify([ada.endorse(release)], 1, [{ ...ada.signer, ...limits }]);
  expect(limited({ validBefore: 4_000 })).toMatch(/the key of ada has expired/);
  expect(limited({ validAfter: 6_000 })).toMatch(/is not valid yet/);
  expect(limited({ namespaces: `${"*a".repeat(120)}b` })).toMatch(/may not sign for aether-release/);
});

it("refuses what is older than what runs unless a person says so, also without signers", () => {
  const older = (subject: Subject, running: string, allowOlder = false) =>
    verifyTrust({ trust: noSigners, subject, running, allowOlder, now: 0 });
  expect(older(release, "0.10.0")).toMatch(/is older than what runs \(0.10.0\)/);
  expect([older(release, "0.10.0", true), older(release, "0.7.0+000000000000"), older(release, "0.7.0-rc.1")]).toEqual([
    null,
    null,
    null,
  ]);
  const system = (builtAt?: string) => systemSubject(digest, Buffer.from(JSON.stringify({ builtAt })));
  const running = "2026-12-01T10:00:00.500Z";
  const built = ["2026-12-01T10:00:00Z", undefined, running, "2027-01-01T00:00:00Z"];
  expect(built.map((at) => older(system(at), running) !== null)).toEqual([true, true, false, false]);
});

it("lets no manifest add a line to its statement", () => {
  const subject = systemSubject(digest, Buffer.from(JSON.stringify({ builtAt: "1\nversion 2" })));
  expect(subject.version).toBeUndefined();
  expect(subjectId(subject)).not.toBe(subjectId(systemSubject(digest, null)));
});
