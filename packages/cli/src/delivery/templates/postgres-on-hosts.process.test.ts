/**
 * The template postgres on three hosts with firewalls. A partition parts PostgreSQL, etcd and Aether's members alike. A writer on each
 * host writes through `db-primary` all the time. After each partition all three instances must have every acknowledged row.
 */
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { PostgresHosts } from "./testing/postgres-hosts.ts";
import { findSplitBrainWrites } from "./testing/postgres-notes.ts";

const patiently = { timeout: 120_000, interval: 1_000 };
/** By default PostgreSQL waits 60 s for a silent standby, on a computer of any speed. The template waits 10 s. */
const beforeDefaultTimeout = { timeout: 55_000, interval: 1_000 };
/** One limit for all steps of a rejoin, whose own limits would add up to ten minutes. */
const rejoinMsMax = 120_000;

describe.skipIf(labObstacle() !== null)("PostgreSQL on three hosts", { timeout: 400_000 }, () => {
  let cluster: PostgresHosts;

  beforeAll(async () => {
    cluster = await PostgresHosts.rent();
  }, 600_000);
  afterEach(async ({ task }) => {
    await cluster.reconnect();
    if (task.result?.state === "fail") console.error(await cluster.describe());
  }, 120_000);
  afterAll(() => cluster.rented.close(), 120_000);

  async function awaitNewWrite(patience = patiently): Promise<void> {
    const now = Date.now();
    await expect.poll(() => cluster.notes().some(({ beganAt }) => beganAt > now), patience).toBe(true);
  }

  async function expectAllRowsEverywhere(): Promise<void> {
    const { primary, synchronous, asynchronous } = await cluster.awaitRoles();
    await awaitNewWrite();
    const notes = cluster.notes();
    expect(findSplitBrainWrites(notes)).toEqual([]);
    for (const host of [primary, synchronous, asynchronous]) {
      const countMissing = async () => {
        const rows = new Set((await cluster.query(host, "SELECT id FROM rows")).split("\n"));
        return notes.filter(({ id }) => !rows.has(id)).length;
      };
      await expect.poll(countMissing, patiently).toBe(0);
    }
  }

  async function reconnectAndExpectRejoin(): Promise<void> {
    await cluster.reconnect();
    const reconnectedAt = performance.now();
    await expectAllRowsEverywhere();
    expect(performance.now() - reconnectedAt, "the time until all instances have all rows").toBeLessThan(rejoinMsMax);
  }

  it("is deployed as aether init writes it", async () => {
    await cluster.deploy();
    await expectAllRowsEverywhere();
  });

  it("replaces a primary that is cut off, which acknowledges nothing and returns as a standby", async () => {
    const { primary, synchronous, asynchronous } = await cluster.awaitRoles();
    await Promise.all([cluster.cut(primary, synchronous), cluster.cut(primary, asynchronous)]);
    const strayWrite = cluster.query(primary, "INSERT INTO rows VALUES ('stray')");
    await expect.poll(() => cluster.query(primary, "SELECT pg_is_in_recovery()"), beforeDefaultTimeout).toBe("t");
    expect(await strayWrite).not.toContain("INSERT 0 1");
    await awaitNewWrite();
    const showNodes = async () => (await cluster.rented.operator.run("node", "list")).stdout;
    await expect.poll(showNodes, patiently).toMatch(/\blost\b/);
    await awaitNewWrite();

    await reconnectAndExpectRejoin();
    expect((await cluster.awaitRoles()).primary).toBe(synchronous);
    expect(await cluster.query(primary, "SELECT count(*) FROM rows WHERE id = 'stray'")).toBe("0");
    // The writer of the host that was cut off reaches the new primary too.
    const countWriters = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app' AND query_start > now() - interval '5s'";
    await expect.poll(() => cluster.query(synchronous, countWriters), patiently).toBe("3");
  });

  it("takes writes when only the link between the primary and its synchronous standby fails", async () => {
    const { primary, synchronous } = await cluster.awaitRoles();
    await cluster.cut(primary, synchronous);
    await awaitNewWrite(beforeDefaultTimeout);
    await reconnectAndExpectRejoin();
  });

  it("takes writes while the synchronous standby is cut off", async () => {
    const { primary, synchronous, asynchronous } = await cluster.awaitRoles();
    await Promise.all([cluster.cut(synchronous, primary), cluster.cut(synchronous, asynchronous)]);
    await awaitNewWrite();
    await reconnectAndExpectRejoin();
  });
});
