import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { deriveCa, type IssuedCertificate } from "@aether/node/internal/base/pki/cluster-ca";
import { sign, signerOf } from "@aether/node/internal/base/pki/signing";
import { withholdValues } from "@aether/node/internal/cluster/audit/withhold";
import { checkpointStatement } from "@aether/node/internal/cluster/controllers/checkpoint";
import { formatRecords } from "@aether/node/internal/sites/audit-sink/record";
import { chainGenesis, chainNext } from "@aether/store/internal/events/audit-chain";
import { encodeEntry } from "@aether/store/internal/events/entry-codec";
import { describe, expect, it } from "vitest";
import { CopyProof } from "./copy-proof.ts";

const home = "a".repeat(32);
const other = "b".repeat(32);
const ca = await deriveCa("a secret of this test", "proof");
const member = (clusterId: string) => ca.issue({ clusterId, hosts: [], days: 1, name: "n1", role: "member" });
const signers: Readonly<Record<string, IssuedCertificate>> = { [home]: await member(home), [other]: await member(other) };

/** The lines of each entry. Every fifth is a checkpoint, and entry 2 has three parts. */
function copyOf(
  length: number,
  clusterAt = (_index: number) => home,
  third?: readonly DomainEvent[],
  /** Who hides the private values. Without one the lines are those of 0.8.0. */
  hider?: IssuedCertificate,
): readonly (readonly string[])[] {
  let chain = Buffer.from(chainGenesis).toString("hex");
  return Array.from({ length }, (_, upTo) => {
    const index = upTo + 1;
    const before = chain;
    const clusterId = clusterAt(upTo + 1);
    const { key, certificate } = signers[clusterId]!;
    const facts = { upTo, chain, state: "00".repeat(32), signer: "n1" };
    const signed = { ...facts, certificate, signature: sign(key, checkpointStatement({ ...facts, clusterId })) };
    const event: DomainEvent =
      index % 5 === 0
        ? { type: "CheckpointRecorded", v: 1, id: "cluster", ...signed }
        : { type: "SettingChanged", v: 1, id: "a", ...{ value: "x".repeat(index === 2 ? 7_000 : 1) } };
    const actor = { name: "n1", role: "member" } as const;
    const events = index === 3 && third !== undefined ? third : [event];
    const data = encodeEntry({ at: index * 1_000, actor, cause: "test", request: null, events });
    chain = Buffer.from(chainNext(Buffer.from(before, "hex"), index, 1, 0, data)).toString("hex");
    const entry = { index, term: 1, kind: 0, data };
    const [shown] = hider === undefined ? [] : withholdValues({ before, entries: [entry] }, signerOf(hider));
    return formatRecords(clusterId, before, shown?.entry ?? entry);
  });
}

function verdict(entries: readonly (readonly string[])[], range: { from?: number; to?: number } = {}) {
  const proof = new CopyProof(ca.certificate, { from: 0, to: Infinity, ...range });
  for (const line of entries.flat()) proof.add(line);
  return proof.result();
}

const faults = (...given: Parameters<typeof verdict>): string => verdict(...given).faults.join("; ");
const copy = copyOf(22);
const renamed = (entries: typeof copy) => entries.map((lines) => lines.map((line) => line.replace(home, other)));

it("proves lines in any order, twice, and behind a syslog server's prefix", () => {
  const lines = [...copy, ...copy].flat().map((line) => `Jan 1 n1 aether ${line}\r`);
  expect(verdict([lines.toReversed()])).toMatchObject({ verified: true, runs: [{ from: 1, to: 22, signedUpTo: 19 }] });
});

it("tells the time of the last signed entry, which shows a copy whose end was cut off", () => {
  expect(verdict(copy.slice(0, 12)).runs).toMatchObject([{ signedUpTo: 9, signedAt: 9_000 }]);
});

it("names a gap before the first checkpoint as a gap", () => {
  expect(faults(copy.toSpliced(2, 1))).toBe("entries 3 to 3 are missing");
});

it("a range that is asked for must be there, and signed to its end", () => {
  expect(faults(copy.slice(5), { from: 1 })).toBe("entries 1 to 5 are missing");
  expect(faults(copy.slice(0, 12), { to: 18 })).toContain("no checkpoint covers entry 18");
  expect(faults(copy, { to: 21 })).toContain("no checkpoint covers entry 21");
  // Its checkpoint lies behind it, and a later gap is not its fault.
  expect(verdict(copy.toSpliced(16, 1), { from: 6, to: 8 })).toMatchObject({
    verified: true,
    runs: [{ from: 6, signedUpTo: 9 }],
  });
});

it("another cluster's id neither passes a copy off as that cluster's, nor hides a gap", () => {
  expect(faults(renamed(copy))).toContain(`were signed in cluster ${home}`);
  expect(verdict([...copy.slice(0, 6), ...renamed(copy.slice(12))]).verified).toBe(false);
});

it("goes on through a recovery, and misses what lies between the two clusters", () => {
  const recovered = copyOf(22, (index) => (index < 12 ? home : other));
  expect(verdict(recovered)).toMatchObject({ verified: true, runs: [{ cluster: home }, { cluster: other }] });
  // The new leader sends again from the recorded cursor, under its own id.
  expect(faults([...recovered, ...renamed(recovered.slice(3, 11))])).toBe("");
  expect(faults(recovered.toSpliced(11, 2))).toBe("entries 12 to 13 are missing");
});

it("no changed character of a signed entry goes unnoticed", () => {
  let seed = 1;
  const draw = (below: number) => (seed = (seed * 48_271) % 2_147_483_647) % below;
  const lines = copy.slice(0, 5).flat();
  for (let round = 0; round < 300; round++) {
    const at = draw(lines.length - 1);
    // Base64 has spare bits at its end.
    const line = lines[at]!;
    const place = draw(round % 2 ? 280 : lines[at]!.length - 6);
    const changed = `${line.slice(0, place)}${line[place] === "1" ? "2" : "1"}${line.slice(place + 1)}`;
    expect(verdict([lines.with(at, changed)], { from: 1, to: 4 }).verified, changed).toBe(false);
  }
});

describe("a refusal", () => {
  const refused = { type: "AccessRefused", v: 1, id: "home", address: "", count: 2 };
  const byRole = { ...refused, what: "PUT /v1/settings/{key}", identity: "viewer:zoë" };
  const byGate = { ...refused, what: "gate window: MigrateWorkload", identity: "operator:ann@shop" };
  const lines = copyOf(7, undefined, [
    { ...byRole, gate: "" },
    { ...byGate, gate: "window" },
  ]).flat();
  const isReadable = (line: string): boolean => line.includes("aetherRefusal");

  it("has a line that names the person, the action and the gate", () => {
    expect(lines.filter(isReadable).map((line) => JSON.parse(line) as unknown)).toMatchObject([
      { index: 3, person: "zoë", role: "viewer", action: "PUT /v1/settings/{key}", gate: "", count: 2 },
      { index: 3, person: "ann@shop", role: "operator", action: "MigrateWorkload", gate: "window" },
    ]);
    expect(lines.join("")).toMatch(/^[ -~]+$/);
    expect(verdict([[...lines, ...lines].map((line) => `Jan 1 n1 aether ${line}\r`).toReversed()]).verified).toBe(true);
  });

  it("cannot be altered, invented or left out unnoticed", () => {
    const forged = lines.map((line) => line.replace('"person":"ann@shop"', '"person":"bob"'));
    const doubled = lines.map((line) => line.replace('"person"', '"person":"bob","person"'));
    for (const changed of [forged, doubled, [...lines, ...forged]])
      expect(faults([changed])).toContain("a readable refusal of entry 3 is not in that entry's data");
    expect(faults([lines.filter((line) => !line.includes('"gate":"window"'))])).toBe("a readable refusal of entry 3 is missing");
  });

  it("of 0.6.0 verifies without such a line, and with the one that a newer leader sends", () => {
    const older = copyOf(7, undefined, [byRole, byGate]).flat();
    expect(verdict([older.filter((line) => !isReadable(line))]).verified).toBe(true);
    expect([older.filter(isReadable).length, verdict([older]).verified]).toEqual([2, true]);
  });
});

describe("an entry with a private value", () => {
  const declared = (name: string) => [
    { type: "WorkloadDeclared", v: 1, id: "web", spec: specOf({}, { environment: { [name]: "hush" } }) },
  ];
  const withheld = copyOf(12, undefined, declared("KEY"), signers[home]);
  const recordOf = (entries: typeof copy) => JSON.parse(entries[2]?.[0] ?? "") as Record<string, string>;
  const withThird = (fields: object) => withheld.with(2, [JSON.stringify({ ...recordOf(withheld), ...fields })]);

  it("reaches the sink without it, and is proven", () => {
    expect(atob(recordOf(withheld)["data"] ?? "")).toMatch(/^(?!.*hush).*KEY.\(hidden\)/s);
    expect(verdict(withheld)).toMatchObject({ verified: true, runs: [{ from: 1, signedUpTo: 9 }] });
  });

  it("may be there twice, and also whole", () => {
    // The signatures of checkpoints differ from copy to copy, so only the third entry is taken from the others.
    const again = [signers[home], undefined].map((hider) => copyOf(3, undefined, declared("KEY"), hider)[2] ?? []);
    expect(faults([...withheld, ...again])).toBe("");
    expect(faults([...again.toReversed(), ...withheld])).toBe("");
  });

  it("cannot be altered, nor can an entry before it", () => {
    const forged = recordOf(copyOf(3, undefined, declared("OTHER"), signers[home]));
    expect(faults(withThird({ data: forged["data"] }))).toContain("entry 3 is not what a member has signed");
    expect(faults(withThird(forged))).toContain("the chain breaks between entries 3 and 4");
    expect(faults(withThird({ before: "1".repeat(64) }))).toContain("entry 3 is not what a member has signed");
    expect(faults(withThird({ signature: undefined }))).toContain("entry 3 is not what a member has signed");
  });

  it("needs the CA that was in force when it was sent", async () => {
    const retired = await deriveCa("an earlier secret", "proof");
    const hider = await retired.issue({ clusterId: home, hosts: [], days: 1, name: "n1", role: "member" });
    const lines = copyOf(12, undefined, declared("KEY"), hider);
    expect(faults(lines)).toContain("add --retired-ca");
    const proof = new CopyProof(ca.certificate, undefined, retired.certificate);
    for (const line of lines.flat()) proof.add(line);
    expect(proof.result().verified).toBe(true);
  });
});
