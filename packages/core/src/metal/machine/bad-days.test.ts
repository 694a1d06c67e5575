/** A stick is lost, a disk is swapped, a machine has failed: what must not happen then, and that the hints lead out. */
import { expect, it } from "vitest";
import { tokenIdOf } from "../../cluster/agent-protocol/token.ts";
import { anInventory } from "../hardware/testing/inventories.ts";
import { RevokeImageToken } from "../image-token/commands.ts";
import * as verbs from "./commands.ts";
import { explainMachine } from "./show.ts";
import { fleetWith, MachineBench, sha, someData, withRootDisk } from "./testing/machine-bench.ts";

it("a revocation ends the boots that the token has admitted, and frees their slots", () => {
  const bench = new MachineBench();
  const waiting = bench.box(1);
  const running = bench.box(2);
  for (const box of [waiting, running]) box.bootImage();
  running.start();
  bench.do(RevokeImageToken.of(tokenIdOf(sha("image")), {}));
  expect([waiting.takeToken(), running.certify(), running.row.grant]).toEqual(["unauthenticated", "unauthenticated", null]);
  expect([waiting.announce(), waiting.shown.waits?.for]).toEqual(["forbidden", "it to boot the image"]);
  bench.addToken("new");
  expect([running.bootImage("new"), running.carryOut()]).toEqual(["ok", "ok"]);
});

it("a consent to a disk that is known only by its bay does not pass to the next disk in that bay", () => {
  const nameless = { serial: "", wwn: "", wwnWithExtension: "", byPath: "/dev/disk/by-path/pci-0000:00:1f.2-ata-1" };
  const box = new MachineBench().box(withRootDisk(anInventory(1), nameless)).activate();
  box.ask(verbs.ReinstallMachine);
  box.report();
  box.contact("lost");
  box.facts = withRootDisk(box.facts, { ...someData, model: "Somebody's backups" });
  box.bootImage();
  expect(box.shown).toMatchObject({ phase: "reprovisioning", waits: { for: expect.stringContaining("consent to wipe") } });
  box.ask(verbs.ReinstallMachine);
  expect([box.bootImage(), box.carryOut()]).toEqual(["ok", "ok"]);
});

it.each([verbs.InstallMachine, verbs.ReinstallMachine])("$type gives no plan while a failed machine's agent is heard", (verb) => {
  const bench = new MachineBench();
  const box = bench.box().activate();
  box.ask(verbs.FailMachine, { reason: "it is slow" });
  box.report();
  const impostor = bench.box(box.facts);
  impostor.bootImage();
  expect([box.ask(verb), box.row.phase, box.row.plan]).toEqual(["ok", "reprovisioning", null]);
  expect([box.row.reboot === null, impostor.sendFacts()]).toEqual([false, "unauthenticated"]);
  expect([box.returnToImage(), box.carryOut()]).toEqual(["ok", "ok"]);
});

it("a rescue ends when the agent is heard again, also if it has never rebooted", () => {
  const box = new MachineBench().box().activate();
  box.ask(verbs.RescueMachine);
  box.returnToImage();
  box.ask(verbs.EndMachineRescue);
  expect(box.row.phase).toBe("rescue");
  box.report();
  expect(box.row.phase).toBe("active");
});

it("a failed machine that has become a duplicate can be approved, as its refusal says", () => {
  const bench = new MachineBench();
  const first = bench.box(1);
  first.bootImage();
  first.ask(verbs.FailMachine, { reason: "it smokes" });
  const facts = anInventory(2);
  const second = bench.box({ ...facts, identity: { ...facts.identity, uuid: first.facts.identity.uuid } });
  second.bootImage();
  second.ask(verbs.ApproveMachine);
  second.carryOut();
  expect(bench.do(verbs.InstallMachine.of(first.name, {}))).toMatchObject({ hint: `aether machine approve ${first.name}` });
  expect([first.ask(verbs.ApproveMachine), first.row.phase, first.ask(verbs.InstallMachine)]).toEqual(["ok", "failed", "ok"]);
});

it("a planned machine loses its plan, and says why, when its approved duplicate begins to install", () => {
  const bench = new MachineBench();
  const first = bench.box(1);
  const facts = anInventory(2);
  first.bootImage();
  const second = bench.box({ ...facts, identity: { ...facts.identity, uuid: first.facts.identity.uuid } });
  second.bootImage();
  second.ask(verbs.ApproveMachine);
  expect([first.row.phase, second.start(), first.row.phase]).toEqual(["install-pending", "ok", "inspected"]);
});

it("a wipe that has failed can be tried again, as the refusal says", () => {
  const bench = new MachineBench();
  const box = bench.box().activate();
  box.ask(verbs.RetireMachine);
  box.returnToImage();
  box.start();
  box.failStep(true);
  expect(bench.do(verbs.RetireMachine.of(box.name, {}))).toMatchObject({ hint: expect.stringContaining("machine rescue") });
  box.ask(verbs.RescueMachine);
  box.bootImage();
  box.ask(verbs.RetireMachine);
  expect([box.bootImage(), box.carryOut(), box.row.phase, box.row.disks]).toEqual(["ok", "ok", "retired", "clean"]);
});

it("an active machine is not said to be held when its rule no longer matches", () => {
  const bench = new MachineBench();
  const box = bench.box().activate();
  bench.apply(fleetWith().replace("LAB-*", "RACK-*"));
  expect(explainMachine(bench.world, box.name, bench.now)).toMatchObject({ held: null, assignment: { node: "worker-1" } });
});
