/**
 * docs/start/run-postgresql.md is typed in, and between its sections the primary is killed and cut off. A writer on each node writes through
 * `db-primary` all the time. After each step the database must have every write that it has acknowledged.
 */
import { spawnSync } from "node:child_process";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { findSplitBrainWrites } from "./testing/postgres-notes.ts";
import { nodes, PostgresTrial, until } from "./testing/postgres-trial.ts";

const needs =
  "command -v patroni && command -v pgbackrest && etcd --version && test -d /usr/lib/postgresql && nft list tables && unshare --mount true";
const canRun = process.getuid?.() === 0 && spawnSync("sh", ["-c", needs]).status === 0;

describe.skipIf(!canRun)("docs/start/run-postgresql.md", { timeout: 600_000 }, () => {
  let trial: PostgresTrial;

  beforeAll(async () => {
    trial = new PostgresTrial();
    await trial.begin().catch((error: unknown) => {
      console.error(trial.readLogs());
      throw error;
    });
  }, 600_000);
  afterEach(({ task }) => {
    if (task.result?.state === "fail") console.error(trial.readLogs());
  });
  afterAll(() => trial.stop(), 120_000);

  async function expectAllWrites(): Promise<void> {
    await trial.awaitStandbys();
    const count = trial.notes().length;
    await until("writes go on", () => trial.notes()[count + 3]);
    expect((await trial.run("check")).join()).toMatch(/^[1-9]\d* acknowledged, 0 missing$/);
    expect(findSplitBrainWrites(trial.notes())).toEqual([]);
  }

  it("lets nobody in without a password", async () => {
    for (const user of ["app", "postgres", "replicator"]) {
      const refused = await trial.run(`aether exec writer -- sh -c '! PGPASSWORD= psql --no-password -U ${user} -c "" 2>&1'`);
      expect(refused.join()).toContain("no password supplied");
    }
  });

  it("fails over when the primary's node dies while no member runs", async () => {
    await trial.failOver(async ({ node }) => {
      for (const name of nodes) await trial.operator.killMember(name);
      await trial.killAgentAndWork(node);
    });
    await trial.run("aether cluster start");
    await expectAllWrites();
  });

  it("fails over when the primary is cut off from its peers, and lives on", async () => {
    onTestFinished(() => trial.reconnect());
    await trial.failOver((primary) => trial.cutOff(primary));
    trial.reconnect();
    await expectAllWrites();
  });

  it("hands the role over before a restart, and aether forward follows", async () => {
    await trial.awaitStandbys();
    const forward = trial.operator.begin(["forward", "db", "0:api", "--role", "primary"]);
    onTestFinished(() => void forward.process.kill());
    await forward.sees("until Ctrl-C");
    const askForwarded = async () => (await fetch(`http://${forward.stdout().split(" ")[0]}/primary`)).status;
    expect(await askForwarded()).toBe(200);
    await trial.failOver(() => trial.typeUpTo("restart backup"));
    const log = (await trial.run("aether logs db")).join("\n");
    expect(log).toMatch(/Synchronous standby status assigned to \['db-\d', 'db-\d'\]/);
    expect(log).toMatch(/received switchover request/);
    expect(await trial.run("aether exec db -- patronictl -c patroni.yml show-config")).toContain("synchronous_node_count: 1");
    expect(await askForwarded()).toBe(200);
    await expectAllWrites();
  });

  it("restores to a chosen time", async () => {
    await trial.typeUpTo();
    await trial.run("aether app stop restored --detach");
  });

  // This comes last, since the tests cannot end single tasks of an agent with another boot id.
  it("serves through a rolling reboot of all hosts", async () => {
    for (const node of nodes) await trial.allowReboot(node);
    await trial.failOver(async () => {
      await trial.run(`aether node reboot ${nodes.join(" ")} --healthy-for 0s --yes --detach`);
      for (let left = nodes; left.length > 0;) {
        const next = await until("a node is told to reboot", () => left.find(trial.isRebootOrdered));
        await trial.reboot(next);
        left = left.filter((node) => node !== next);
      }
      await trial.run("aether operation show --watch");
    });
    await expectAllWrites();
  });
});
