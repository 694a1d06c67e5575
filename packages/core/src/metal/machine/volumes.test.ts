/** `force` names no volume, so a verb that gives up a node must name those that it has. */
import { expect, it } from "vitest";
import { VolumeBound, VolumeUsed } from "../../storage/volume/events.ts";
import * as verbs from "./commands.ts";
import { fleetWith, MachineBench } from "./testing/machine-bench.ts";

const forced = { force: true, reason: "it is dead" };
const deleted = "data is at stake: volume db.0.data is deleted (1 GiB on worker-1, no backup)";
const leftBehind =
  "data is at stake: volume db.0.data stays on its disk, out of the cluster's reach (1 GiB on worker-1, no backup)";

function withVolume() {
  const bench = new MachineBench(fleetWith('approval = "automatic"\ndisks_with_data = "wipe"'));
  const box = bench.box().activate();
  const bound = VolumeBound.of("db.0.data", { node: "worker-1", driver: "folder", sizeBytes: 2 ** 30, tenant: null });
  bench.record([bound, VolumeUsed.of("db.0.data", {})]);
  box.contact("lost");
  return { bench, box };
}

it.each([
  { verb: verbs.ReinstallMachine, keeps: {}, hasFailed: false, message: deleted, phase: "reprovisioning" },
  { verb: verbs.ReleaseMachine, keeps: {}, hasFailed: false, message: deleted, phase: "reprovisioning" },
  { verb: verbs.RetireMachine, keeps: {}, hasFailed: false, message: deleted, phase: "reprovisioning" },
  { verb: verbs.RetireMachine, keeps: { keepDisks: true }, hasFailed: false, message: leftBehind, phase: "retired" },
  { verb: verbs.RetireMachine, keeps: { keepDisks: true }, hasFailed: true, message: leftBehind, phase: "retired" },
  { verb: verbs.InstallMachine, keeps: {}, hasFailed: true, message: deleted, phase: "install-pending" },
])("$verb.type $keeps needs the volume's id (failed: $hasFailed)", ({ verb, keeps, hasFailed, message, phase }) => {
  const { bench, box } = withVolume();
  if (hasFailed) box.ask(verbs.FailMachine, { reason: "it smokes" });
  const ask = (consent: object) => bench.do(verb.of(box.name, { ...forced, ...keeps, ...consent }));
  expect(ask({})).toMatchObject({ message, hint: expect.stringContaining("--confirm-volume db.0.data") });
  expect(ask({ confirmVolumes: ["other.0.data"] })).toMatchObject({ message });
  ask({ confirmVolumes: ["db.0.data"] });
  expect(box.row.phase).toBe(phase);
});

it("without force the wipe waits, and says for which volume", () => {
  const { box } = withVolume();
  box.contact("reachable");
  box.ask(verbs.ReleaseMachine);
  box.report();
  expect(box.shown).toMatchObject({ phase: "draining", waits: { for: expect.stringContaining("volume db.0.data") } });
});

it("a rescue keeps the node and its disks, and needs no consent", () => {
  expect(withVolume().box.ask(verbs.RescueMachine, forced)).toBe("ok");
});
