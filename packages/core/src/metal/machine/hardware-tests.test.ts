import { describe, expect, it } from "vitest";
import type { TestResult } from "../install-protocol/hardware-tests.ts";
import * as commands from "./commands.ts";
import { showDetails } from "./show.ts";
import { fleetWith, MachineBench, member, minute, outcome } from "./testing/machine-bench.ts";

const good: TestResult = { part: "memory", passed: true, text: "memory: fine" };
const bad: TestResult = { part: "disks", passed: false, text: "disk /dev/sda:\n\u001B unreadable" };

function booted(fleet = fleetWith(), canTest = true) {
  const bench = new MachineBench(fleet);
  const box = bench.box();
  box.canTest = canTest;
  box.bootImage();
  let suite = "0".repeat(64);
  const progress = (percent = 0): string => {
    const { order } = box;
    if (order.order === "test") suite = order.digest;
    return outcome(bench.do(commands.ReportTestProgress.of(box.name, { key: box.key, suite, part: "memory", percent }), member));
  };
  const finish = (...results: TestResult[]): string =>
    outcome(bench.do(commands.ReportTestResults.of(box.name, { key: box.key, suite, results }), member));
  const run = (...results: TestResult[]): string[] => [progress(), finish(...results)];
  return { bench, box, progress, finish, run, shown: () => showDetails(bench.world, box.row).tests };
}

describe("a new machine", () => {
  it("is installed only after its tests have passed, and a repeated report changes nothing", () => {
    const { box, progress, finish, shown } = booted();
    expect(box.order).toMatchObject({
      order: "test",
      suite: { memory: "quick", disks: { depth: "quick", names: ["/dev/sda", "/dev/sdb"] }, links: { linksMin: 1 } },
    });
    progress();
    expect(box.shown).toMatchObject({ phase: "inspected", held: false, waits: { for: "its hardware tests: memory, 0 %" } });
    expect([finish(good), finish(good)]).toEqual(["ok", "ok"]);
    expect([box.row.phase, shown()?.state]).toEqual(["install-pending", "passed"]);
  });

  it("gets the tests of its class, which spare a protected disk", () => {
    const fleet = fleetWith("", 'tests = { memory = "off", disks = "full", link_speed = 10000 }');
    const { box } = booted(fleet.replace("[profiles", "protect = [{ rotational = true }]\n[profiles"));
    expect(box.order).toMatchObject({
      suite: { memory: null, disks: { depth: "full", names: ["/dev/sda"] }, links: { mbpsMin: 10_000 } },
    });
    expect(booted(fleetWith("", 'tests = { memory = "off", disks = "off", links = false }')).box.row.phase).toBe("commissioned");
  });

  it("with an older image goes on untested, unless its class asks for tests", () => {
    expect(booted(fleetWith(), false).box.row.phase).toBe("install-pending");
    const { box } = booted(fleetWith("", "tests = {}"), false);
    expect(box.shown).toMatchObject({ phase: "inspected", held: true, waits: { next: "aether image build" } });
    expect([box.order.order, box.ask(commands.TestMachine)]).toEqual(["wait", "conflict"]);
    box.ask(commands.AcceptMachine, { reason: "tested by hand" });
    expect(box.row.phase).toBe("commissioned");
  });

  it("is tested again after a release, and not at a reinstallation", () => {
    const { box, run } = booted();
    run(good);
    box.activate();
    expect(box.ask(commands.TestMachine)).toBe("illegal_transition");
    box.ask(commands.ReinstallMachine);
    box.returnToImage();
    expect(box.order.order).toBe("plan");
    box.activate().ask(commands.ReleaseMachine);
    box.returnToImage();
    box.carryOut();
    box.sendFacts();
    expect(box.order.order).toBe("test");
  });

  it("does not get past its tests by failing before them", () => {
    const bench = new MachineBench();
    const box = bench.box();
    box.canTest = true;
    box.key = "a".repeat(64);
    box.announce();
    bench.pass(31 * minute);
    box.sendFacts();
    expect([box.row.phase, box.ask(commands.InstallMachine)]).toEqual(["failed", "illegal_transition"]);
    box.ask(commands.InspectMachine);
    box.sendFacts();
    expect(box.order.order).toBe("test");
  });
});

describe("a machine that has failed its tests", () => {
  it("stays out through approvals, consents, reboots, older images and changes of its class", () => {
    const { bench, box, run } = booted();
    run(good, bad);
    expect([box.ask(commands.ApproveMachine), box.ask(commands.InstallMachine)]).toEqual(["ok", "conflict"]);
    box.bootImage();
    box.canTest = false;
    box.bootImage();
    bench.apply(fleetWith(undefined, 'tests = { memory = "off", disks = "off", links = false }'));
    expect(box.order.order).toBe("wait");
    expect(box.shown).toMatchObject({
      phase: "inspected",
      held: true,
      waits: {
        for: "an operator: it has failed its hardware tests: disk /dev/sda: unreadable",
        next: `aether machine test ${box.name}`,
      },
    });
  });

  it("is tested again on request, with fresh facts, and when its hardware changes", () => {
    const { box, run, finish } = booted();
    run(bad);
    box.ask(commands.TestMachine);
    expect(box.order.order).toBe("inspect");
    box.sendFacts();
    expect(finish(good), "the results of a run from before the request").toBe("stale");
    run(bad);
    box.facts = { ...box.facts, memoryBytes: 2 * box.facts.memoryBytes };
    box.bootImage();
    run(good);
    expect(box.row.phase).toBe("install-pending");
  });

  it("can be accepted with a reason, which is no consent to wipe and ends with its hardware", () => {
    const { box, run, shown } = booted(fleetWith(""));
    run(bad);
    expect([" ", "spare disk"].map((reason) => box.ask(commands.AcceptMachine, { reason }))).toEqual(["invalid", "ok"]);
    expect(box.shown.waits?.for).toBe("an operator's approval");
    expect(shown()).toMatchObject({ state: "accepted", accepted: { reason: "spare disk" }, results: [{ passed: false }] });
    box.facts = { ...box.facts, memoryBytes: 2 * box.facts.memoryBytes };
    box.bootImage();
    expect([box.order.order, shown()?.state]).toEqual(["test", "due"]);
  });
});

describe("tests that do not end", () => {
  it("may take days while they make progress, and fail after 30 silent minutes", () => {
    const { bench, box, progress } = booted();
    for (let percent = 0; percent < 100; percent++) {
      progress(percent);
      bench.pass(29 * minute);
    }
    expect(box.shown.held).toBe(false);
    bench.pass(minute);
    expect(box.shown.waits?.for).toContain("memory: the machine was silent for 30 minutes");
  });

  it("begin again after an outage of the cluster, in which nobody could have heard the machine", () => {
    const { bench, box, progress, run, shown } = booted();
    progress();
    bench.pass(45 * minute);
    expect([box.shown.held, shown()?.state, box.order.order]).toEqual([false, "due", "test"]);
    run(good);
    expect(box.row.phase).toBe("install-pending");
  });

  it("fail when the machine keeps restarting in them", () => {
    const { box, progress } = booted();
    const starts = Array.from({ length: 4 }, () => [box.bootImage(), progress()][1]);
    expect(starts).toEqual(["ok", "ok", "ok", "stale"]);
    expect(box.shown.waits?.for).toContain("the machine restarted 3 times");
  });

  it("do not count against a machine whose rule was taken away", () => {
    const { bench, box, progress, shown } = booted();
    progress();
    bench.apply(fleetWith().replace("LAB-*", "OTHER-*"));
    expect(progress()).toBe("stale");
    bench.pass(31 * minute);
    expect([box.row.phase, shown()?.state]).toEqual(["inspected", "due"]);
  });
});
