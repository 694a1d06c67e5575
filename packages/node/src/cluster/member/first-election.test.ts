import { afterEach, expect, it } from "vitest";
import { Cluster } from "@aether/raft/internal/driver/testing/cluster";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { hastenFirstElection } from "./first-election.ts";

/** The least election timeout, on the tests' own clock. */
const electionMs = 20 * 50;

let cluster: Cluster;
afterEach(() => cluster.stop());

function form(ids: readonly number[]) {
  const clock = makeManualClock();
  cluster = new Cluster(ids, { clock });
  for (const { node } of cluster.members.values()) hastenFirstElection(node, clock);
  return clock;
}

const awaitLeader = (): Promise<number> => cluster.until("a leader", () => cluster.leader() !== undefined);

it.each([[[1]], [[1, 2, 3]], [[4, 5, 6, 7, 8]]])("the lowest of the voters %j leads before any election timeout", async (ids) => {
  form(ids);
  expect(await awaitLeader()).toBeLessThan(electionMs / 4);
  expect(cluster.leader()?.node.status()).toMatchObject({ id: ids[0], role: { term: 2 } });
});

it("asks again for the votes of members that start later", async () => {
  const clock = form([1, 2, 3]);
  for (const id of [2, 3]) await cluster.kill(id);
  await clock.advance(electionMs / 4);
  cluster.start(3);
  expect(await awaitLeader()).toBeLessThan(electionMs / 4);
});

it("leaves the election to the timeouts when the lowest voter is down", async () => {
  form([1, 2, 3]);
  await cluster.kill(1);
  expect(await awaitLeader()).toBeGreaterThan(electionMs / 2);
});

it("does not hasten the election of a cluster that has had a leader", async () => {
  const clock = form([1, 2, 3]);
  await cluster.agreed();
  await cluster.stop();
  for (const id of [1, 2, 3]) hastenFirstElection(cluster.start(id).node, clock);
  expect(await awaitLeader()).toBeGreaterThan(electionMs / 2);
});
