import { describe, expect, it } from "vitest";
import { registry } from "../../registry.ts";
import { RemoveSecret } from "../../workloads/secret/commands.ts";
import { samples } from "../../workloads/secret/testing/samples.ts";
import { userDataOf } from "./claims.ts";
import * as commands from "./commands.ts";
import { machineBackup } from "./restore.ts";
import { fleetWith, MachineBench, outcome, someData, withRootDisk } from "./testing/machine-bench.ts";

const cloudInit = (fleet: string): string => fleet.replace('artifact = "debian:12"', '$&, contents = "cloud-init"');
const idle = fleetWith('labels = { chassis = "c1" }', "runs_workloads = false");

function benchWith(count: number, fleet = cloudInit(idle)) {
  const bench = new MachineBench(fleet);
  const sealed = samples.find(({ type }) => type === "SecretSet");
  bench.record(["shop/boot", "bmc/root"].map((id) => ({ ...sealed!, id })));
  const boxes = Array.from({ length: count }, (_, at) => bench.box(at + 1));
  for (const box of boxes) box.bootImage();
  const claim = (name: string, fields: object = {}) =>
    bench.do(commands.ClaimMachine.of(name, { class: "worker", userData: "shop/boot", ...fields }));
  return { bench, boxes, box: boxes[0]!, claim, end: (name: string) => outcome(bench.do(commands.EndMachineClaim.of(name, {}))) };
}

describe("a claim", () => {
  it("takes one free machine, once, and gives it back wiped and without its user data", () => {
    const { bench, boxes, box, claim, end } = benchWith(2);
    expect(claim("a")).toMatchObject({ answer: { machine: box.name } });
    expect(claim("a")).toMatchObject({ events: [], answer: { machine: box.name } });
    expect(claim("b")).toMatchObject({ answer: { machine: boxes[1]?.name } });
    expect(claim("c")).toMatchObject({ reason: "conflict", message: "no machine of class worker is free" });
    expect(userDataOf(box.row)).toBe("shop/boot");
    expect(bench.do(RemoveSecret.of("shop/boot", { force: false }))).toMatchObject({ reason: "conflict" });

    box.start();
    expect(end("a")).toBe("illegal_transition");
    box.certify();
    box.receipt();
    box.bootSystem();
    expect(box.shown).toMatchObject({ phase: "active", claim: "a" });
    const [restored] = machineBackup.restore(box.name, undefined, machineBackup.wanted(box.row));
    expect(restored).toMatchObject({ serving: { claim: { name: "a" } } });

    expect([end("a"), end("a")]).toEqual(["ok", "ok"]);
    box.returnToImage();
    expect(box.row).toMatchObject({ claim: { name: "a" }, plan: { action: "wipe" } });
    expect(outcome(claim("c"))).toBe("conflict");
    box.carryOut();
    box.sendFacts();
    expect([box.row.claim, end("a")]).toEqual([undefined, "not_found"]);
    expect(claim("c", { userData: undefined })).toMatchObject({ answer: { machine: box.name } });
    expect(userDataOf(box.row)).toBeUndefined();
  });

  it("never takes a machine whose disks hold data, or that lacks its labels", () => {
    const { box, claim } = benchWith(1);
    expect(claim("a", { labels: { chassis: "c2" } })).toMatchObject({ message: expect.stringContaining("with chassis=c2") });
    box.facts = withRootDisk(box.facts, someData);
    box.bootImage();
    expect(claim("a", { labels: { chassis: "c1" } })).toMatchObject({ message: expect.stringContaining("consent to wipe") });
    expect(box.row).toMatchObject({ phase: "commissioned", approval: null });
  });

  it("ends with its installation, whoever calls that off", () => {
    const { box, claim, end } = benchWith(1);
    const ways = [() => end("a"), () => box.ask(commands.CancelMachine)];
    for (const callOff of ways) {
      expect([outcome(claim("a")), callOff()]).toEqual(["ok", "ok"]);
      expect([box.row.phase, box.row.claim]).toEqual(["commissioned", undefined]);
    }
    claim("a");
    box.takeToken();
    box.failStep(true);
    expect([box.row.phase, end("a"), box.row.claim]).toEqual(["failed", "ok", undefined]);
  });

  it.each([
    ["a class that runs workloads", cloudInit(fleetWith("")), {}, "runs_workloads = false"],
    ["user data for a system without cloud-init", idle, {}, 'contents = "cloud-init"'],
    ["a secret of the members", undefined, { userData: "bmc/root" }, "another folder"],
    ["a secret that is missing", undefined, { userData: "none" }, "aether secret list"],
    ["a class that is missing", undefined, { class: "none" }, "aether fleet list class"],
  ])("is refused for %s", (_what, fleet, fields, hint) => {
    expect(benchWith(1, fleet).claim("a", fields)).toMatchObject({ hint: expect.stringContaining(hint) });
    expect(registry.command("ClaimMachine")?.tenants).toBeUndefined();
  });
});
