/** `npm run lab [-- --machines N]`: the whole tutorial on bonded NICs with a tagged VLAN, and where the time of an installation goes. */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { humanDuration, renderTable } from "../../../base/terminal/table.ts";
import { waitFor } from "../../../base/terminal/wait.ts";
import { labObstacle, Tutorial } from "./tutorial.ts";

/** What is no step of the installer, by the event that begins it. */
const stretches: Readonly<Record<string, string>> = {
  MachineDiscovered: "inspection, rule and plan",
  MachineInstalled: "reboot, systemd and agent",
  MachineActivated: "active",
};

const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;

async function timesOf(page: Tutorial): Promise<string> {
  const boxes = await page.boxes();
  const msByStep = new Map<string, number[]>();
  const ways: { readonly start: number; readonly end: number }[] = [];
  for (const { machine, poweredOn } of boxes) {
    const events = (await page.history(machine)).filter(({ step }) => step in stretches || /^[a-z]/.test(step));
    const marks = [{ step: "firmware, kernel and installer", at: poweredOn ?? 0 }, ...events];
    for (const [before, { at }] of events.entries()) {
      const { step, at: since } = marks[before] ?? assert.fail();
      const name = stretches[step] ?? step;
      msByStep.set(name, [...(msByStep.get(name) ?? []), at - since]);
    }
    ways.push({ start: poweredOn ?? 0, end: events.at(-1)?.at ?? 0 });
  }
  const sum = (values: readonly number[]): number => values.reduce((all, ms) => all + ms, 0);
  const total = sum([...msByStep.values()].flat());
  const table = renderTable<[string, number[]]>(
    [
      { title: "STEP", cell: ([step]) => step },
      { title: "MEDIAN", cell: ([, times]) => humanDuration(median(times)), right: true },
      { title: "SHARE", cell: ([, times]) => `${Math.round((100 * sum(times)) / total)} %`, right: true },
    ],
    [...msByStep],
  );
  const all = Math.max(...ways.map(({ end }) => end)) - Math.min(...ways.map(({ start }) => start));
  const each = median(ways.map(({ start, end }) => end - start));
  return `${table}from power-on to active: ${humanDuration(all)} for all ${boxes.length}; median ${humanDuration(each)}\n`;
}

/** Whichever NIC is active, the other takes over: logs come through the agent's session. */
async function pullCables(page: Tutorial): Promise<void> {
  const boxes = await page.boxes();
  const { instances } = await page.json<WorkloadShown>("aether workload show hello");
  const { box } = boxes.find(({ node }) => node === instances[0]?.node) ?? assert.fail("hello runs on no machine of the lab");
  for (const nic of [1, 2]) {
    const frames = async () => (await page.boxes()).find((one) => one.box === box)?.ports[2 - nic]?.forwarded ?? 0;
    await page.run(`aether lab link ${box} ${nic} down`);
    const before = await frames();
    await waitFor({ what: "the other card takes over", withinMs: 60_000, everyMs: 1_000 }, async () =>
      (await frames()) > before ? { ready: null } : { waiting: "it sends nothing" },
    );
    assert.match((await page.run("aether logs hello")).join("\n"), /listening on port/);
    await page.run(`aether lab link ${box} ${nic} up`);
    process.stderr.write(`ok  ${box} answers without card ${nic}\n`);
  }
}

const obstacle = labObstacle();
if (obstacle !== null) {
  process.stderr.write(`error: ${obstacle}\n`);
  process.exit(1);
}
const { values } = parseArgs({ options: { machines: { type: "string", default: "6" } } });
const machines = Number(values.machines);
const page = new Tutorial(machines, "--bond --vlan 100");
const typed = (command: string, ms: number): void => void process.stderr.write(`ok  ${command} (${humanDuration(ms)})\n`);
process.once("SIGINT", () => void page.close().finally(() => process.exit(130)));
try {
  await page.bootstrap(3);
  await page.typeThrough("lab wait", typed);
  process.stdout.write(await timesOf(page));
  await page.typeThrough("logs hello", typed);
  await pullCables(page);
  // A drain would wait for ever for a place for it.
  if (machines === 1) await page.run("aether workload remove hello");
  await page.typeThrough("aether fence start", typed);
  assert.equal((await page.boxes()).filter(({ power }) => power === "off").length, 1, "the fence has switched one machine off");
  await page.typeThrough("lab wait", typed);
  if (machines === 1) page.skipTo("lab down");
  await page.typeThrough("lab down", typed);
} finally {
  await page.close();
}
