import { expect, it } from "vitest";
import { ReportAgent, RevokeAgent } from "../../cluster/agent/commands.ts";
import { AgentJoined } from "../../cluster/agent/events.ts";
import { fingerprintOf } from "../../cluster/agent/ssh-host-key.ts";
import { ReinstallMachine } from "../machine/commands.ts";
import { MachineBench, member, outcome } from "../machine/testing/machine-bench.ts";
import { AcceptHostKey, ReviewHostKey } from "./commands.ts";
import { hostKeyController } from "./decide.ts";
import { hostKey } from "./host-key.ts";
import { showHostKey } from "./routes.ts";
import { hostKeys } from "./state.ts";
import { aHostKey } from "./testing/samples.ts";
import { HostKeyTrusted } from "./events.ts";
import { defaultProfile } from "../../kernel/labels.ts";

const node = "worker-1";
const first = aHostKey("A");
const second = aHostKey("B");

/** `installed`: the key that its installer names. */
function anActiveNode(installed?: string) {
  const bench = new MachineBench();
  const box = bench.box();
  const row = () => bench.world.get(hostKeys, node)?.row;
  const review = (): void => {
    const wakeup = { changed: new Set([`agent/${node}`]), due: [], sweep: false };
    for (const command of hostKeyController.reconcile(bench.world, wakeup, bench.now)) bench.do(command, member);
  };
  const install = (key?: string): void => {
    box.start();
    box.certify(undefined, key);
    box.receipt();
    box.bootSystem();
    review();
  };
  const report = (key?: string, host?: string): void => {
    const stamp = { epoch: { generation: 1, index: bench.world.index }, boot: box.row.report?.stamp.boot ?? "", sequence: 99 };
    const ssh = key === undefined ? {} : { ssh: { hostKey: key, port: 22 } };
    const state = { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys: null, ...ssh, ...(host && { host }) };
    expect(outcome(bench.do(ReportAgent.of(node, { stamp, state }), { name: node, role: "agent" }))).toBe("ok");
    review();
  };
  const alert = () => hostKey.conditions?.[0]?.check(row()!, node, bench.world, bench.now);
  box.bootImage();
  install(installed);
  return { bench, box, row, review, install, report, alert };
}

it("trusts a node's first key, and keeps it when the node reports another or none", () => {
  const { row, report, alert } = anActiveNode();
  expect(row()).toBeUndefined();
  report(first);
  report();
  report(second);
  expect(row()).toEqual({ key: first, source: "agent", offered: second });
  expect(alert()).toMatchObject({ next: { command: `aether node accept-host-key ${node} ${fingerprintOf(second)}` } });
  report(first);
  expect(alert()).toBeNull();
});

it("trusts the installer's key before the system's first report, and a changed key only by its fingerprint", () => {
  const { bench, row, report } = anActiveNode(first);
  report(second);
  expect(row()).toEqual({ key: first, source: "installer", offered: second });
  const accept = (key: string) => outcome(bench.do(AcceptHostKey.of(node, { fingerprint: fingerprintOf(key) })));
  expect([accept(aHostKey("C")), accept(first), accept(second), accept(second)]).toEqual(["conflict", "conflict", "ok", "ok"]);
  expect(row()).toEqual({ key: second, source: "operator", offered: null });
});

it("forgets the key when the node leaves, and takes that of the next installation without an alert", () => {
  const { box, row, review, install, report } = anActiveNode(first);
  box.ask(ReinstallMachine);
  box.returnToImage();
  review();
  expect(row()).toBeUndefined();
  install(second);
  report(second);
  expect(row()).toEqual({ key: second, source: "installer", offered: null });
});

it("vouches for no address that only the node reports, and for nothing of a revoked node", () => {
  const { bench, row, report } = anActiveNode(first);
  const shownAfter = (host: string) => [report(first, host), showHostKey(bench.world, node, row())][1];
  expect(shownAfter("192.0.2.7")).toMatchObject({ addresses: ["10.0.0.100"], unconfirmedAddress: "192.0.2.7" });
  expect(shownAfter("10.0.0.100")).toMatchObject({ addresses: ["10.0.0.100"], unconfirmedAddress: null });
  expect(shownAfter("*")).toMatchObject({ addresses: ["10.0.0.100"], unconfirmedAddress: null });
  bench.do(RevokeAgent.of(node, {}));
  expect(showHostKey(bench.world, node, row())).toBeUndefined();
});

it("vouches for the address that a node has joined from, while the node still has it", () => {
  const { bench, row, report } = anActiveNode(first);
  const profile = { class: "worker", pool: "default", labels: {}, limits: {} };
  bench.record([AgentJoined.of(node, { key: "a".repeat(64), token: "a".repeat(12), profile, address: "192.0.2.7" })]);
  report(first, "192.0.2.7");
  expect(showHostKey(bench.world, node, row())?.addresses).toContain("192.0.2.7");
  report(first, "192.0.2.8");
  expect(showHostKey(bench.world, node, row())?.addresses).toEqual(["10.0.0.100"]);
});

it.each([
  ["forgets the key of a member", "n2", undefined],
  ["keeps the key of an agent that an operator joins", "edge", first],
])("%s when another host takes the name", (_, name, kept) => {
  const bench = new MachineBench();
  const join = (key: string) =>
    AgentJoined.of(name, { key: key.repeat(64), token: "a".repeat(12), profile: defaultProfile, address: "" });
  const keyAfterReview = () => {
    bench.do(ReviewHostKey.of(name, {}), member);
    return bench.world.get(hostKeys, name)?.row.key;
  };
  bench.record([join("a"), HostKeyTrusted.of(name, { key: first, source: "agent" })]);
  expect(keyAfterReview()).toBe(first);
  bench.record([join("b")]);
  expect(keyAfterReview()).toBe(kept);
});

it("comes back from a backup, which never replaces a newer key", () => {
  const { row } = anActiveNode(second);
  const kept = { key: first, source: "installer" };
  expect(hostKey.backup?.restore(node, undefined, kept)).toMatchObject([{ type: "HostKeyTrusted", ...kept }]);
  expect(hostKey.backup?.restore(node, row(), kept)).toEqual([]);
});
