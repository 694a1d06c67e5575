import type { NetworkNodeShown, NetworkStatus } from "@aether/core/internal/network/status/shapes";
import { expect, it } from "vitest";
import { formatStatus } from "./status.ts";

const node: NetworkNodeShown = {
  name: "a1",
  state: "ready",
  why: null,
  isLost: false,
  engine: "kernel",
  blocks: ["10.112.0.64/26"],
  endpoints: ["192.0.2.1:7401"],
  isBehindNat: true,
  isRelay: false,
  isRotating: false,
  brokenPaths: [{ peer: "a3", cause: "silent" }],
  peers: [{ peer: "a2", via: "n1", endpoint: null, handshakeAgeMs: 4_000, roundTripMs: 1.25, sentBytes: 0, receivedBytes: 0 }],
};
const allow = { workload: "report", line: 'uses = ["shop/db"]' };
const status: NetworkStatus = {
  mode: "counting",
  range: "10.112.0.0/12",
  port: 7_401,
  addresses: { used: 2, held: 1, freeBlocks: 16_381, heldFor: "a9" },
  nodes: [node, { ...node, name: "a4", state: "unavailable", why: "no\u001b[2J nft", brokenPaths: [], peers: null }],
  refusals: [
    { caller: "report", callee: "shop/db", protocol: "tcp", port: 5432, reason: "not-used", wasAllowed: true, count: 12, allow },
  ],
  obstacles: ["node a4 has no router"],
  olderWorkloads: [],
};

it("the status has nodes, tunnels, refusals and what is wrong, and prints an agent's words as text", () => {
  const text = formatStatus(status, false, 120);
  expect(text).toContain("1 held while a9 is lost");
  expect(text).toMatch(/^a1 +ready +kernel .* 1 of 1 +behind NAT$/m);
  expect(text).toMatch(/^a1 +a2 +through n1 +- +4\.0 s ago +1\.3 ms/m);
  expect(text).toMatch(/^report +shop\/db +5432 +12 +counted +in report: uses = \["shop\/db"\]$/m);
  expect(text).toContain("a1 does not reach a3 at UDP port 7401\ncannot enforce yet: node a4 has no router");
  expect(text).not.toContain("\u001b");
});

it("a path without an answer is shown as an attempt, and claims nothing about earlier handshakes", () => {
  const peers = [
    { peer: "a2", via: "n1", endpoint: null, handshakeAgeMs: null, roundTripMs: null, sentBytes: 0, receivedBytes: 0 },
  ];
  const text = formatStatus({ ...status, nodes: [{ ...node, peers }] }, false, 120);
  expect(text).toMatch(/^a1 +a2 +none \(trying through n1\) +- +- +no answer/m);
});
