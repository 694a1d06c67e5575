/** The unchanged Compose file of WordPress, whose MariaDB has a random password for root, returns to a second. The steps build on each other. */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { DatabaseShown } from "@aether/core/internal/storage/database/shapes";
import { hasRegistry } from "@aether/node/internal/testing/image-registry";
import { ComposeCluster, eventually } from "./testing/rented/compose-cluster.ts";
import { projects } from "./testing/rented/projects.ts";
import { buildImages } from "./testing/rented/registry.ts";
import { rentedObstacle } from "./testing/rented/servers.ts";

const obstacle = rentedObstacle() ?? (hasRegistry() ? null : "it needs docker-registry");
const { wordpress } = projects;
const words = ["apple", "birch", "cedar"];

const override = (more = ""): string => `x-aether:
  backup:
    repository: /mnt/backups/wordpress
    password: $\${secrets:backup/password}
    ${more}
services:
  db: { x-aether: { constraints: { nodes: [a1] } } }
  wordpress: { x-aether: { constraints: { nodes: [a1] } } }
`;

describe.skipIf(obstacle !== null)(`MariaDB on rented servers${obstacle === null ? "" : ` (skipped: ${obstacle})`}`, () => {
  let cluster: ComposeCluster;
  let hasFailed = false;
  const aether = (line: string): Promise<string> => cluster.rented.aether(line);
  const deploy = (more?: string, ...flags: readonly string[]) =>
    cluster.deploy(wordpress, "--override", cluster.rented.writeFile("backup.yaml", override(more)), ...flags);
  const write = async (word: string) => wordpress.write(cluster.curl, await cluster.findAddress(wordpress), word);
  const readHealth = async (): Promise<string> => (await cluster.rented.operator.run("health")).stdout;

  async function sql(statement: string): Promise<string> {
    const client = 'MYSQL_PWD=$MARIADB_PASSWORD mariadb --user=wordpress -BN wordpress --execute "$0"';
    return (await cluster.rented.operator.succeed("exec", "wordpress/db", "--", "sh", "-c", client, statement)).stdout.trim();
  }

  async function showDatabase(): Promise<DatabaseShown | undefined> {
    return (await cluster.rented.operator.json<{ databases: DatabaseShown[] }>("database", "list")).databases[0];
  }

  const awaitWindow = (): Promise<void> =>
    eventually(async () => {
      const database = await showDatabase();
      expect(database).toMatchObject({ engine: "mariadb", obstacle: null, log: { kind: "copying" }, needsBase: null });
      expect(database?.spans.at(-1)?.until).toBeGreaterThan(Date.now() - 90_000);
    });

  const expectUploads = (expected: readonly string[]): Promise<void> =>
    eventually(async () => {
      expect(await wordpress.read(cluster.curl, await cluster.findAddress(wordpress), words)).toMatchObject({
        database: expected,
      });
    });

  function step(title: string, act: () => Promise<void>): void {
    it(title, { timeout: 400_000 }, async ({ skip }) => {
      skip(hasFailed);
      await act().catch(async (error: unknown) => {
        hasFailed = true;
        const jobs = await cluster.rented.operator.run("volume", "job", "list");
        process.stderr.write(`${String(error)}\n${jobs.stdout}${await cluster.describe(["wordpress/db"])}\n`);
        throw error;
      });
    });
  }

  beforeAll(async () => {
    const images = await buildImages();
    cluster = await ComposeCluster.rent("docker");
    await cluster.form(images);
    await aether(`secret set backup/password @${cluster.rented.writeFile("password", "only-for-tests")}`);
    await cluster.checkOut(wordpress);
  }, 900_000);
  afterAll(() => cluster.rented.close(), 120_000);

  step("has its log from the first start, and gets a window without a command", async () => {
    await deploy();
    expect(await sql("select @@log_bin, @@sync_binlog")).toBe("1\t1");
    await wordpress.setUp?.(cluster.curl, await cluster.findAddress(wordpress));
    await awaitWindow();
    await write("apple");
    expect(await aether("app backup create wordpress")).not.toMatch(/warning/i);
    expect(await readHealth()).not.toContain("database");
  });

  step("returns to the second before a DELETE, and then to a time after it", async () => {
    await write("birch");
    await sleep(1_100);
    const before = new Date().toISOString();
    await sql("delete from wp_posts where post_type = 'attachment'");
    await write("cedar");
    await sleep(1_100);
    const after = new Date().toISOString();

    await aether(`app restore wordpress --at ${before} --yes`);
    await expectUploads(["apple", "birch"]);
    await awaitWindow();
    expect(await readHealth()).not.toContain("database");
    await aether(`app restore wordpress --at ${after} --yes`);
    await expectUploads(["cedar"]);
  });

  step("writes no log without the key, and names the command that turns it on again", async () => {
    await deploy("restore_window: false", "--confirm-volume", "db.0.db-data");
    await aether("app restart wordpress/db");
    await eventually(async () => expect(await sql("select @@log_bin")).toBe("0"));
    await deploy();
    const command = await eventually(async () => {
      const [, named] = /: aether (workload restart \S+)/.exec((await showDatabase())?.obstacle ?? "") ?? [];
      expect(named).toBeDefined();
      return named ?? "";
    });
    await aether(command);
    await awaitWindow();
    await expectUploads(["cedar"]);
  });
});
