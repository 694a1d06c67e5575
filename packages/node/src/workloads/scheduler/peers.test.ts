/** How the scheduler orders the hooks of a service with `[peers]`. core's membership.test.ts has the rules of membership. */
import { isActive, placements } from "@aether/core/internal/workloads/placement/state";
import { rosters } from "@aether/core/internal/workloads/roster/state";
import { workloadConditions } from "@aether/core/internal/scheduling/workload/conditions";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const peers = { start: "together", leave: ["remove"], hookTimeoutMs: 1_000 } as const;
const spread = { by: "node", strict: true };
const nodes = ["a1", "a2", "a3"];

const listActive = (market: Market) => market.world.by(placements, "workload", "db").filter(({ row }) => isActive(row));
const findRunner = (market: Market) => listActive(market).find(({ row }) => row.admission?.hook !== undefined)?.row;

async function endHook(market: Market, fault: string | null): Promise<void> {
  const runner = findRunner(market);
  if (runner?.admission?.hook === undefined) throw new Error("no hook is ordered");
  market.box(runner.node).reports = { peerData: "none", peerHook: { ...runner.admission.hook, fault } };
  await market.pass();
}

/** db.2 is to go. */
async function shrinking(): Promise<Market> {
  const market = new Market(...nodes);
  for (const node of nodes) market.box(node).reports = { peerData: "none" };
  await market.run("db", { replicas: 3, spread }, { peers });
  await market.run("db", { replicas: 2, spread }, { peers });
  return market;
}

it("an instance runs on while its hook leave fails, and stops when that has passed", async () => {
  const market = await shrinking();
  await endHook(market, "exited with code 1");
  expect(listActive(market)).toHaveLength(3);
  expect(market.why("db")).toEqual([expect.stringContaining("the hook leave for db.2 exited with code 1, and is tried again")]);
  await endHook(market, null);
  expect(listActive(market).map(({ row }) => row.admission)).toEqual([0, 1].map(() => ({ slots: [0, 1], isFounder: false })));
});

it("another member runs the hook when the first one's node is lost", async () => {
  const market = await shrinking();
  const first = findRunner(market);
  await market.contact(first?.node ?? "", "lost");
  expect(findRunner(market)?.slot).toBe(first?.slot === "0" ? "1" : "0");
});

it("a file without the hook lets the instance go", async () => {
  const market = await shrinking();
  await market.run("db", { replicas: 2, spread }, { peers: { start: "together", hookTimeoutMs: 1_000 } });
  expect(listActive(market)).toHaveLength(2);
});

it("a stop waits for no hook, and a purge leaves no roster", async () => {
  const market = await shrinking();
  await market.order("StopWorkload", "db");
  expect(listActive(market)).toEqual([]);
  await market.order("RemoveWorkload", "db", { purge: true });
  expect(market.world.count(rosters)).toBe(0);
});

const loosely = { replicas: 3, spread: { by: "node", strict: false } };

it("members wait for slow nodes rather than share the one that has bid in time", async () => {
  const market = new Market(...nodes);
  for (const node of ["a2", "a3"]) market.box(node).bidMs = 400;
  await market.run("db", loosely, { peers });
  await market.pass(6_000);
  expect(
    listActive(market)
      .map(({ row }) => row.node)
      .toSorted(),
  ).toEqual(nodes);
  expect(checkSpread(market)).toBeNull();
});

it("members share a node if the others never bid, and an alert says so", async () => {
  const market = new Market(...nodes);
  market.box("a3").silent = true;
  await market.run("db", loosely, { peers });
  await market.pass(20_000);
  expect(listActive(market)).toHaveLength(3);
  expect(checkSpread(market)).toMatchObject({ summary: expect.stringMatching(/^2 of the 3 members of db are on a[12], /) });
  await market.run("db", { replicas: 3 }, { peers });
  expect(checkSpread(market)).toBeNull();
});

function checkSpread({ world }: Market) {
  const condition = workloadConditions.find(({ name }) => name === "peers-not-spread");
  return condition?.check(world.get(workloads, "db")!.row, "db", world, 0);
}
