/** Live migrations of a machine on real DRBD: one that commits, one that loses its link, and one that loses its source. */
import assert from "node:assert/strict";
import { open } from "node:fs/promises";
import type { NodeName } from "@aether/core/internal/migration/vm/testing/migration-bench";
import { drbdsetup, type DrbdHost } from "../kernel.ts";
import { PlayedSite } from "./played-site.ts";

export async function twoPrimaries(host: DrbdHost): Promise<void> {
  const site = new PlayedSite(host, 1);
  const { a1, a2 } = site.hosts;
  async function expectOnePrimary(secondary: NodeName): Promise<void> {
    const shown = () => drbdsetup(["show", site.hosts[secondary].resource]);
    await site.until("DRBD allows one primary", async () => !/two-primaries\s+yes/.test(await shown()));
    await assert.rejects(site.hosts[secondary].setRole("primary"), /Multiple primaries not allowed/);
  }
  async function beginMigration(to: NodeName): Promise<void> {
    assert.match(site.migrate(to), /^[\da-f]{8}$/);
    site.settle("transfer");
    await site.until(`${to} is the second primary`, () => site.hosts[to].isOpen && site.primary.isOpen);
  }

  await a1.start();
  await a1.write("first");
  await site.replicate(["a2"]);
  await expectOnePrimary("a2");

  await beginMigration("a2");
  const machine = await open(await a1.path(), "r+");
  await a1.write("sent");
  site.settle();
  assert.deepEqual([site.row.node, await a2.read()], ["a2", "sent"]);
  await a2.write("arrived");
  await machine.close();
  await site.until("the source is demoted", async () => !(await a1.isPrimary()));
  await expectOnePrimary("a1");

  await beginMigration("a1");
  await a1.setCable(false);
  let stateAtWrite: string | undefined;
  const writing = a2.write("alone").then(() => (stateAtWrite = site.stateOf("a1")));
  await site.until("the source goes on alone", () => stateAtWrite);
  assert.equal(await writing, "outdated");
  site.settle();
  assert.equal(site.row.node, "a2");
  await site.until("the target is demoted", async () => !(await a1.isPrimary()));
  await a1.setCable(true);
  await site.until("the target has caught up", () => site.stateOf("a1") === "current");

  await beginMigration("a1");
  assert.equal(await a1.read(), "alone");
  site.settle();
  await site.until("the source is demoted", async () => !(await a2.isPrimary()));

  await beginMigration("a2");
  await a1.write("last");
  await site.lose("a1");
  await site.until("the target has the only copy", () => {
    site.settle();
    return site.row.node === "a2" && site.row.drbd === undefined;
  });
  await site.until("it starts there", () =>
    a2
      .start()
      .then(a2.read)
      .then((text) => text === "last", console.log),
  );
}
