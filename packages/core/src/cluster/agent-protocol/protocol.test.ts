import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { featureLevel } from "../cluster/feature-level.ts";
import { agentAddressOf, agentFeatureLevel } from "./endpoint.ts";
import { parseAgentFrame, parseMemberFrame, successionStatement } from "./frames.ts";
import { drift, leaseMs, leaseWaitMs, lostMs, stopMs } from "./times.ts";
import { parseToken, tokenText } from "./token.ts";

const seeded = { seed: 13, numRuns: 300 };

/** As level 3 speaks them. Agents that are out depend on these texts: add to them, never change one. */
const spoken = [
  [parseAgentFrame, '{"t":"join","secret":"s","name":"box","request":"r"}'],
  [parseAgentFrame, '{"t":"hello","level":3,"version":"0.3.0","boot":"b"}'],
  [parseAgentFrame, '{"t":"beat","n":1}'],
  [parseAgentFrame, '{"t":"receipts","stamp":{"epoch":{"generation":1,"index":9},"boot":"b","sequence":4},"states":{}}'],
  [parseAgentFrame, '{"t":"answer","id":1}'],
  [parseAgentFrame, '{"t":"leave"}'],
  [parseMemberFrame, '{"t":"joined","name":"box","clusterId":"c","origin":"c","generation":1,"ca":"a","certificate":"b"}'],
  [
    parseMemberFrame,
    '{"t":"view","epoch":{"generation":1,"index":9},"level":3,"whole":true,"things":{},"removed":[],"refused":{}}',
  ],
  [parseMemberFrame, '{"t":"confirmed","n":1,"lease":true,"leaseMs":15000,"beatMs":5000}'],
  [parseMemberFrame, '{"t":"recorded","sequence":4,"things":["agent/box"]}'],
  [parseMemberFrame, '{"t":"certificate","certificate":"b"}'],
  [parseMemberFrame, '{"t":"ask","id":1,"topic":"log","withinMs":250}'],
  [parseMemberFrame, '{"t":"refused","reason":"revoked","message":"m","hint":""}'],
] as const;

describe("frames", () => {
  it.each(spoken)("are read, and are malformed without any one field (%#)", (parse, text) => {
    const frame = JSON.parse(text) as object;
    expect(parse(text)).toEqual(frame);
    for (const field of Object.keys(frame))
      for (const value of [undefined, null, -1, 0.5, [1]])
        expect(parse(JSON.stringify({ ...frame, [field]: value }))).toBe("malformed");
  });

  it("of any content are read as they are, or refused", async () => {
    const damage = fc.property(
      fc.constantFrom(...spoken),
      fc.nat(120),
      fc.nat(9),
      fc.oneof(fc.string(), fc.json()),
      ([parse, text], at, cut, put) => {
        const damaged = text.slice(0, at) + put + text.slice(at + cut);
        const read = parse(damaged);
        if (typeof read === "string") expect(["unknown", "malformed"]).toContain(read);
        else expect(read).toEqual(JSON.parse(damaged));
      },
    );
    await fc.assert(damage, seeded);
    expect(['{"t":"constructor"}', "null", "[]"].map(parseAgentFrame)).toEqual(["unknown", "malformed", "malformed"]);
  });

  it("of a succession sign this text", () => {
    expect(successionStatement({ clusterId: "c", generation: 7, origins: ["a", "b"] })).toBe("aether/succession/v1\nc\n7\na\nb");
  });
});

it("a token survives quotes, capitals and line breaks, and no cut", () => {
  const token = { clusterId: "a1".repeat(16), pin: "b2".repeat(16), secret: "c3".repeat(16) };
  const text = tokenText(token);
  expect(parseToken(`\uFEFF"${text.slice(0, 80).toUpperCase()}\r\n ${text.slice(80)}"\n`)).toEqual(token);
  for (let at = 0; at < text.length; at++) expect(parseToken(text.slice(0, at) + text.slice(at + 1))).toBeNull();
});

it("an agent's work has ended before the leader's wait has, however the two clocks drift", async () => {
  const rate = fc.double({ min: 1 - drift, max: 1 + drift, noNaN: true });
  await fc.assert(
    fc.property(rate, rate, (agent, leader) => (leaseMs + stopMs) / agent <= leaseWaitMs / leader),
    { ...seeded, examples: [[0.99, 1.01]] },
  );
  expect(lostMs).toBeGreaterThanOrEqual(leaseWaitMs);
});

it("the sources have the real times, on which released agents count", () => {
  expect([leaseMs, stopMs, leaseWaitMs, lostMs]).toEqual([15_000, 10_000, 25_506, 30_000]);
});

it("the port for agents is 1000 away from the member's", () => {
  expect(["alpha:7400", "[::1]:64535", "10.0.0.1:65000"].map(agentAddressOf)).toEqual([
    "alpha:8400",
    "[::1]:65535",
    "10.0.0.1:64000",
  ]);
});

it("the agent of this build reads the level of its member", () => expect(agentFeatureLevel).toBe(featureLevel));
