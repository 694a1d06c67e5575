/** Rollouts in a cluster that has signers. */
import { expect, it } from "vitest";
import { subjectId, type Subject } from "../../identity/signature/subject.ts";
import { makeKey } from "../../identity/signature/testing/keys.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { ApproveOperation, PauseOperation } from "../operation/commands.ts";
import { resolveSystem } from "./desired-system.ts";
import { NodePinned } from "./events.ts";
import type { RolloutOrder } from "./protocol.ts";
import { digestToSign } from "./signed-system.ts";
import { digestOf, image, RolloutBench } from "./testing/rollout-bench.ts";

const ada = makeKey("ada");
const oncall = { name: "oncall", role: "operator" } as const;
const subject: Subject = { namespace: "aether-system", digest: digestOf(2) };
const sign = { type: "AddSignature", id: subjectId(subject), subject, signature: ada.endorse(subject) };
const packages = 'system = { driver = "packages", packages = { nginx = "1.22" } }';
const nixos = `system = { driver = "nixos", store_path = "/nix/store/${"0".repeat(32)}-nixos" }`;
const commandProbe = 'probes = [{ command = ["id"] }]';

function deployed(node: string, ...lines: string[]): RolloutBench {
  const bench = new RolloutBench(node);
  // The leader starts rollouts under its own name, which an admin may have too.
  for (const id of ["ops", "n1"]) bench.must({ type: "RecordCertificate", id, role: "operator", issue: 0, until: 1e14 });
  bench.must({ type: "AddOperator", id: "oncall", role: "operator" });
  bench.must({ type: "SetSigners", id: "current", policy: { signers: [ada.signer], threshold: 1 } });
  bench.deploy(...lines);
  bench.until(() => bench.operation !== "");
  return bench;
}

it("waits for the signatures of its image, and then takes members without an admin", () => {
  const bench = deployed("n2", image(2));
  bench.rounds(10);
  expect(bench.show(bench.operation).blocker).toMatchObject({ why: "system 222222222222 is not signed" });
  expect(bench.nodes(bench.operation)).toEqual(["n2 pending on-duty"]);
  bench.must(sign, oncall);
  bench.settle();
  expect(bench.versions).toEqual(["2"]);
});

it("names both the pause and the missing signature", () => {
  const bench = deployed("n2", image(2));
  const id = bench.operation;
  bench.must(PauseOperation.of(id, {}));
  expect(bench.show(id).blocker).toMatchObject({
    why: `system 222222222222 is not signed; also, ops has paused it (aether operation resume ${id})`,
    command: expect.stringContaining("signature add"),
  });
  bench.must(sign);
  expect(bench.show(id).blocker).toMatchObject({ why: "ops has paused it", command: `aether operation resume ${id}` });
});

it.each([packages, nixos])("waits for the signatures of %s, and then takes members without an admin", (system) => {
  const bench = deployed("n2", system);
  const [deployment] = bench.world.all(hostDeployments);
  const declared: Subject = {
    namespace: "aether-system",
    digest: digestToSign(resolveSystem(bench.world, deployment!.row.system)),
  };
  bench.rounds(10);
  expect(bench.show(bench.operation).blocker?.command).toContain(`signature add ${declared.digest.slice(7, 19)} `);
  expect(bench.nodes(bench.operation)).toEqual(["n2 pending on-duty"]);
  bench.must({ ...sign, id: subjectId(declared), subject: declared, signature: ada.endorse(declared) }, oncall);
  bench.settle();
  expect(bench.nodes(bench.operation)).toEqual(["n2 done on-duty"]);
});

it("runs the commands of probes on a member only once an admin has approved", () => {
  const bench = deployed("n2", image(2), commandProbe, "approval = true");
  const approve = ApproveOperation.of(bench.operation, { digest: bench.show(bench.operation).digest });
  bench.must(sign);
  expect(bench.try(approve, oncall)).toMatchObject({ reason: "forbidden" });
  bench.rounds(10);
  expect(bench.nodes(bench.operation)).toEqual(["n2 pending on-duty"]);
  bench.must(approve);
  bench.settle();
  expect(bench.nodes(bench.operation)).toEqual(["n2 done on-duty"]);
});

it("lets a node take an older image if it is pinned to it", () => {
  const bench = new RolloutBench("a1", "a2");
  const allowed = new Map<string, boolean>();
  const { answer } = bench;
  bench.answer = (node, view) => (allowed.set(node, (view.order as RolloutOrder).allowOlder), answer(node, view));
  bench.apply([NodePinned.of("a1", { pin: { artifact: digestOf(1), by: "ops", reason: "" } })]);
  bench.deploy(image(2), 'soak = "0s"');
  bench.settle();
  expect(Object.fromEntries(allowed)).toEqual({ a1: true, a2: false });
});

it("needs no admin for other nodes", () => {
  const bench = deployed("a1", image(2), commandProbe);
  bench.must(sign);
  bench.settle();
  expect(bench.nodes(bench.operation)).toEqual(["a1 done on-duty"]);
});
