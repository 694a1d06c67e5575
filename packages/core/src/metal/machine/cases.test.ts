import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { SetSetting } from "../../cluster/setting/commands.ts";
import * as verbs from "./commands.ts";
import { slotsSetting } from "./limits.ts";
import { fleetWith, MachineBench, minute, type Box } from "./testing/machine-bench.ts";
import { machines } from "./state.ts";

interface Case {
  readonly id: string;
  readonly original: string;
  readonly steps: readonly string[];
  readonly expected: object;
}

const file = JSON.parse(
  readFileSync(new URL("../../../../../fixtures/cases/machines/lifecycle.json", import.meta.url), "utf8"),
) as {
  readonly cases: readonly Case[];
  readonly leftOut: Readonly<Record<string, string>>;
};

const others = (bench: MachineBench, count: number, act: (box: Box) => unknown): void => {
  for (let n = 0; n < count; n++) {
    const box = bench.box(bench.world.count(machines) + 2);
    box.bootImage();
    act(box);
  }
};

const steps: Readonly<Record<string, (box: Box, bench: MachineBench, n: number) => unknown>> = {
  limit: (_box, bench, value) => bench.do(SetSetting.of(slotsSetting, { value })),
  busy: (_box, bench, n) => others(bench, n, (box) => box.start()),
  active: (_box, bench, n) => others(bench, n, (box) => box.activate()),
  failed: (_box, bench, n) => others(bench, n, (box) => [box.start(), box.failStep(true)]),
  waiting: (_box, bench, n) => others(bench, n, () => undefined),
  boot: (box) => box.bootImage(),
  start: (box) => box.start(),
  token: (box) => box.takeToken(),
  error: (box) => box.failStep(),
  errors: (box, bench, n) => Array.from({ length: n }, () => [box.start(), box.failStep(), bench.pass(2 * minute)]),
  finish: (box) => box.carryOut(),
  activate: (box) => box.activate(),
  return: (box) => box.returnToImage(),
  silence: (box) => box.contact("lost"),
  image: (_box, bench, n) => bench.apply(fleetWith(undefined, "", `debian:${n}`)),
  "no-image": (_box, bench) => bench.apply(fleetWith().replace(/\[rules[^]*/, "")),
  install: (box) => box.ask(verbs.InstallMachine),
  release: (box) => box.ask(verbs.ReleaseMachine),
  retire: (box) => box.ask(verbs.RetireMachine),
  "keep-disks": (box) => box.ask(verbs.RetireMachine, { keepDisks: true, force: true, reason: "detached" }),
};

it.each(file.cases)("$id: $original", ({ steps: written, expected }) => {
  const bench = new MachineBench();
  const box = bench.box();
  for (const [name = "", n] of written.map((step) => step.split(" "))) steps[name]!(box, bench, Number(n));
  const { phase, attempt, grant, failure } = box.row;
  expect({
    phase,
    attempts: attempt?.number ?? 0,
    hasSlot: grant !== null,
    isDelayed: box.shown.waits?.for.includes("slots") === true,
    failure: failure?.reason,
    withdrawn: bench.log.some(({ event }) => event.type === "MachinePlanWithdrawn"),
    pauseMs: (box.order.until ?? bench.now) - bench.now,
  }).toMatchObject(expected);
});

it("every row of the tables G, H and I is a case, or is left out with a reason", () => {
  const all = Object.entries({ G: 6, H: 34, I: 5 }).flatMap(([table, rows]) =>
    Array.from({ length: rows }, (_, at) => table + (at + 1)),
  );
  const named = [...file.cases.map(({ id }) => id), ...Object.keys(file.leftOut).flatMap((ids) => ids.split(" "))];
  expect(new Set(named)).toEqual(new Set(all));
});
