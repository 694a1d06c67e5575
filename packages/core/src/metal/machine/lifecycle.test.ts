import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { DrainAgent, RevokeAgent, UndrainAgent } from "../../cluster/agent/commands.ts";
import { advance } from "./advance.ts";
import * as verbs from "./commands.ts";
import { MachineTx } from "./transaction.ts";
import { machineEvents } from "./events.ts";
import { evolveMachine } from "./evolve.ts";
import { machines } from "./state.ts";
import { fleetWith, MachineBench, minute, sha, someData, withRootDisk, type Box } from "./testing/machine-bench.ts";
import { samples } from "./testing/samples.ts";
import { machineTransitions, phases, transitionOf, type Transition } from "./transitions.ts";

/** Said a second time, by phase, so that a slip in the table shows. */
const legal: Readonly<Record<string, string>> = {
  none: "discovered active",
  discovered: "inspected failed retired",
  inspected: "commissioned retired",
  commissioned: "inspected install-pending retired",
  "install-pending": "commissioned installing failed retired",
  installing: "installing installed failed",
  installed: "install-pending active rescue failed",
  active: "draining failed",
  draining: "active reprovisioning rescue retired",
  reprovisioning: "inspected install-pending failed retired",
  rescue: "active reprovisioning failed",
  failed: "discovered install-pending active rescue retired",
  retired: "none",
};
const edges = Object.entries(legal).flatMap(([from, all]) => all.split(" ").map((to) => `${from} > ${to}`));
const transitions: readonly (readonly [string, Transition])[] = Object.entries(machineTransitions);

it("the table has exactly the legal steps, and a row refuses every other", () => {
  const inTable = transitions.flatMap(([, { from, to }]) => from.map((each) => `${each ?? "none"} > ${to ?? "none"}`));
  expect(inTable.toSorted()).toEqual(edges.toSorted());
  const { row } = new MachineBench().box().activate();
  for (const event of samples.filter(({ type }) => transitionOf(type) !== undefined)) {
    for (const phase of phases.filter((each) => !transitionOf(event.type)?.from.includes(each)))
      expect(() =>
        evolveMachine({ ...row, phase }, event as never, { index: 1, at: 1, actor: { name: "", role: "member" } }),
      ).toThrow("not legal");
  }
});

type Act = (box: Box, bench: MachineBench) => unknown;
const node = ({ row }: Box): string => row.assignment?.node ?? "none";
const forced = { force: true, reason: "why" };
const fleets = [
  fleetWith('approval = "automatic"\ndisks_with_data = "wipe"'),
  fleetWith(""),
  fleetWith(undefined, "", "debian:13"),
];

/** All that can happen without an operator naming the machine to a command that wipes. */
const others: Readonly<Record<string, Act>> = {
  announce: (box, bench) => ((box.key = bench.draw()), box.announce()),
  bootImage: (box) => box.bootImage(),
  returnToImage: (box) => box.returnToImage(),
  facts: (box) => box.sendFacts(),
  oldBoot: (box) => ((box.key = box.row.replaced[0] ?? box.key), box.announce()),
  start: (box) => box.start(),
  begin: (box) => box.begin(),
  guess: (box) => Array.from({ length: 5 }, () => box.begin({ hash: sha("guess") })),
  failStep: (box) => box.failStep(),
  certify: (box) => box.certify(),
  receipt: (box) => box.receipt(),
  carryOut: (box) => box.carryOut(),
  bootSystem: (box) => box.bootSystem(),
  report: (box) => box.report(),
  silence: (box) => box.contact("lost"),
  newDisk: (box, bench) => (box.facts = withRootDisk(box.facts, { ...someData, serial: bench.draw() })),
  minutes: (_box, bench) => bench.pass(31 * minute),
  day: (_box, bench) => bench.pass(1_500 * minute),
  newImage: (box, bench) => bench.addToken(box.key),
  drain: (box, bench) => bench.do(DrainAgent.of(node(box), {})),
  undrain: (box, bench) => bench.do(UndrainAgent.of(node(box), {})),
  revoke: (box, bench) => bench.do(RevokeAgent.of(node(box), {})),
  ...Object.fromEntries(fleets.map((fleet, at): [string, Act] => [`apply${at}`, (_box, bench) => bench.apply(fleet)])),
  approve: (box) => box.ask(verbs.ApproveMachine),
  inspect: (box) => box.ask(verbs.InspectMachine),
  cancel: (box) => box.ask(verbs.CancelMachine),
  fail: (box) => box.ask(verbs.FailMachine, { reason: "why" }),
  rescue: (box) => box.ask(verbs.RescueMachine),
  endRescue: (box) => box.ask(verbs.EndMachineRescue),
  keepDisks: (box) => box.ask(verbs.RetireMachine, { ...forced, keepDisks: true }),
};
const wiping: Readonly<Record<string, Act>> = {
  install: (box) => box.ask(verbs.InstallMachine, forced),
  reinstall: (box) => box.ask(verbs.ReinstallMachine),
  forceReinstall: (box) => box.ask(verbs.ReinstallMachine, forced),
  release: (box) => box.ask(verbs.ReleaseMachine, forced),
  retire: (box) => box.ask(verbs.RetireMachine, forced),
};
const acts = { ...others, ...wiping };

/** Random steps seldom get far, so they start from each of these. */
const openings = [
  "",
  "apply1 facts",
  "facts",
  "facts start",
  "facts carryOut",
  "facts carryOut bootSystem",
  "facts carryOut bootSystem reinstall",
  "facts carryOut bootSystem reinstall report",
  "facts carryOut bootSystem release returnToImage start",
  "facts carryOut bootSystem rescue returnToImage",
  "facts carryOut bootSystem rescue returnToImage endRescue",
  "facts carryOut bootSystem fail",
  "facts carryOut rescue",
  "facts start minutes",
].map((text) => text.split(" ").filter((name) => name !== ""));

/** Steps that chance may miss. */
const rareSteps = [
  "facts start bootImage start",
  "facts carryOut install keepDisks",
  "facts carryOut bootSystem fail approve keepDisks",
  "facts carryOut bootSystem reinstall returnToImage cancel keepDisks",
  "facts carryOut bootSystem retire returnToImage carryOut",
  "facts carryOut bootSystem rescue returnToImage forceReinstall",
];

function play(names: readonly string[], check: (bench: MachineBench, box: Box) => void = () => undefined): MachineBench {
  const bench = new MachineBench(fleets[0]);
  const box = bench.box();
  for (const name of ["announce", ...names]) {
    acts[name]?.(box, bench);
    check(bench, box);
  }
  return bench;
}

const runs = { numRuns: Number(process.env["AETHER_PROPERTY_RUNS"] ?? 250), seed: 18 };
const stepsOf = (some: object) => fc.array(fc.constantFrom(...Object.keys(some)), { minLength: 4, maxLength: 16 });

it(
  "no sequence of commands takes an illegal step, uses a plan twice, or leaves a machine without a reason to wait",
  { timeout: 600_000 },
  async () => {
    const taken = new Set<string>();
    const types = new Set<string>();
    const property = fc.property(fc.constantFrom(...openings), stepsOf(acts), (opening, steps) => {
      const { log } = play([...opening, ...steps], (bench, { name, row, shown }) => {
        const tx = MachineTx.toRead(bench.world, name, bench.now);
        advance(tx);
        if (tx.events.length > 0) throw new Error(`the controller was not woken for ${tx.events[0]?.type}`);
        if (shown.waits === null && row.phase !== "active" && row.phase !== "retired")
          throw new Error(`${row.phase} without a reason`);
        if ((row.phase === "failed") !== (row.failure !== null) && row.phase !== "rescue" && row.phase !== "reprovisioning")
          throw new Error(`${row.phase} with the failure ${row.failure?.reason}`);
        if (bench.world.count(machines) !== 1) throw new Error("one box has two rows");
      });
      let phase = "none";
      let plan = "";
      for (const { event } of log) {
        const to = transitionOf(event.type)?.to;
        if (to !== undefined) taken.add(`${phase} > ${(phase = to ?? "none")}`);
        if (event.type.endsWith("Planned")) plan = (event["plan"] as { digest: string }).digest;
        if (event.type.endsWith("Begun") && event["plan"] !== plan) throw new Error("a plan was begun after its end");
        if (/^Machine(?:Installed|Released|Failed|Retired|PlanWithdrawn)$/.test(event.type)) plan = "";
        types.add(event.type);
      }
    });
    await fc.assert(property, { ...runs, examples: rareSteps.map((text): [string[], string[]] => [text.split(" "), []]) });
    expect([...taken].filter((edge) => !edges.includes(edge))).toEqual([]);
    expect(edges.filter((edge) => !taken.has(edge))).toEqual(["none > active", "retired > none"]);
    expect(machineEvents.length - types.size).toBeLessThan(4);
  },
);

it("from active nothing reaches a wipe without an operator's recorded consent to that disk", { timeout: 600_000 }, async () => {
  let wipes = 0;
  const property = fc.property(
    stepsOf(others),
    fc.option(fc.constantFrom(...Object.keys(wiping))),
    stepsOf(others),
    (before, verb, after) => {
      const tries = ["returnToImage", "carryOut"];
      const { log } = play([
        "facts",
        "carryOut",
        "bootSystem",
        ...before,
        verb ?? "",
        ...after.slice(0, 3),
        ...tries,
        ...after,
        ...tries,
      ]);
      let consented: readonly string[] = [];
      let planned: readonly string[] = [];
      for (const { event, actor } of log.slice(log.findIndex((each) => each.event.type === "MachineActivated"))) {
        if (event.type === "WipeConsented" && actor.role === "operator") consented = event["disks"] as string[];
        if (event.type === "MachineActivated" || event.type === "MachineInstalled") consented = [];
        if (event.type.endsWith("Planned")) planned = (event["plan"] as { wipes: { id: string }[] }).wipes.map(({ id }) => id);
        if (!event.type.endsWith("Begun")) continue;
        wipes += 1;
        if (verb === null || planned.some((id) => !consented.includes(id))) throw new Error(`${planned.join()} is wiped`);
      }
    },
  );
  await fc.assert(property, { ...runs, numRuns: runs.numRuns / 2 });
  expect(wipes).toBeGreaterThan(20);
});

it("the manual has the table's diagram (rewrite it with AETHER_WRITE_DOCS=1)", () => {
  const path = join(import.meta.dirname, "../../../../../docs/internals/metal.md");
  const id = (phase: string | null): string => phase?.replace("-", "_") ?? "[*]";
  const made = [
    "```mermaid\nstateDiagram-v2\n  install_pending: install-pending",
    ...transitions.flatMap(([, { from, to }]) => from.map((each) => `  ${id(each)} --> ${id(to)}`)),
    "```\n\n| from | to | when | event |\n|---|---|---|---|",
    ...transitions.map(([type, { from, to, when }]) => `| ${from.join(", ")} | ${to ?? ""} | ${when} | \`${type}\` |`),
  ].join("\n");
  const page = readFileSync(path, "utf8");
  const wanted = page.replace(/(?<=<!-- lifecycle begins.*\n)[^]*(?=<!-- lifecycle ends)/, () => `${made}\n`);
  if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(path, wanted);
  else expect(page).toBe(wanted);
  expect(wanted).toContain(made);
});
