/**
 * A Compose project with PostgreSQL on rented servers, with the default cluster file. It gets its own backup policy and a new password, is
 * restored, and loses a server and then all of them. The steps build on each other.
 */
import { appendFileSync, copyFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { logLagMsMax } from "@aether/core/internal/storage/database/limits";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { followChecklist, recoveryFileOf } from "./testing/checklist.ts";
import { buildNotesProject } from "./testing/notes-project.ts";
import { fileServer, openOffSite } from "./testing/rented/off-site.ts";
import { rentedObstacle, RentedServers } from "./testing/rented/servers.ts";
import { NotesVisitor } from "./testing/rented/visitor.ts";
import { patiently } from "./testing/way-home.ts";

/** They have the addresses 192.0.2.11 to 17, and the first three become n1 to n3. */
const hosts = ["alpha", "beta", "gamma", "delta", "epsilon", "zeta", "eta"];
const ownPolicy = `
x-aether:
  backup: { repository: ${fileServer}/notes, password: "$\${secrets:notes/repository}" }
`;
/** The row that a mistake leaves in place of all others. */
const ruin = -1;

let rented: RentedServers;
let visitor: NotesVisitor;
let goodBackup: string;
/** The rows that must be there: at first those that were acknowledged before {@link goodBackup} began. */
let goodRows: readonly number[];

const deploy = (): Promise<string> => rented.aether(`deploy ${rented.composeFile} --wait`);
const writePassword = (password: string): void =>
  writeFileSync(join(dirname(rented.composeFile), ".env"), `DB_PASS=${password}\n`);
const backUp = async (): Promise<string> => (await rented.operator.json<{ id: string }>("app", "backup", "create", "notes")).id;

async function findDatabaseNode(): Promise<string> {
  return (await rented.operator.json<{ node: string }>("volume", "show", "notes/db.0.db-data")).node;
}

const findDatabaseHost = async (): Promise<string> => hosts[["n1", "n2", "n3"].indexOf(await findDatabaseNode())]!;

async function runSql(statement: string): Promise<void> {
  await rented.operator.succeed("exec", "notes/db", "--", "psql", "--host", "/tmp", "--command", statement);
}

/** As the handbook says: by the command first, and then in `.env`. */
async function changePassword(password: string): Promise<void> {
  await rented.aether(`database password notes/db @${rented.writeFile("new-password", password)}`);
  writePassword(password);
  await deploy();
}

async function whileVisited(entrance: string, act?: () => Promise<unknown>): Promise<void> {
  visitor.begin([entrance]);
  try {
    await visitor.untilServed();
    await act?.();
  } finally {
    await visitor.leave();
  }
}

/** The rows from before that minute are in no backup, and must survive a loss that follows at once. */
async function writeForAMinute(entrance: string): Promise<void> {
  const first = visitor.acknowledged.length;
  await whileVisited(entrance, async () => {
    await visitor.untilVisited(5);
    goodRows = [...goodRows, ...visitor.acknowledged.slice(first)];
    await sleep(logLagMsMax);
  });
}

/** A write succeeds only if the database and its client agree on the password. */
async function expectGoodRows(entrance: string): Promise<void> {
  await whileVisited(entrance);
  const shown = await visitor.readNotes(entrance);
  expect(shown).toEqual(expect.arrayContaining([...goodRows]));
  expect(shown).not.toContain(ruin);
}

async function deployOnFirstDay(): Promise<void> {
  rented = await RentedServers.rentBare(hosts.map((name) => ({ name, engine: name === "beta" ? "docker" : "podman" })));
  const { lab, operator, composeFile } = rented;
  visitor = await NotesVisitor.arrive(lab);
  await buildNotesProject(dirname(composeFile));
  copyFileSync(join(dirname(composeFile), "password.compose.yaml"), composeFile);
  writePassword("first-password");
  for (const host of hosts.slice(0, 3))
    await lab.on(host, "mkdir /srv/disk /var/lib/aether && mount --bind /srv/disk /var/lib/aether");
  await rented.typeFromReadme("cluster init", operator.file);
  await rented.typeFromReadme("cluster bootstrap", operator.file);
  await deploy();
}

describe.skipIf(rentedObstacle() !== null)("a database on rented servers", { timeout: 900_000 }, () => {
  beforeAll(deployOnFirstDay, 900_000);
  afterAll(() => rented.close(), 120_000);

  it("lies on its server's data disk, and goes through the production checklist", async () => {
    expect(await rented.lab.on(await findDatabaseHost(), "find /srv/disk -name PG_VERSION")).toContain("PG_VERSION");
    await followChecklist(rented.operator, await openOffSite(rented));
  });

  it("is still backed up at one moment and on a schedule once it names its own repository", async () => {
    makeQuickRepository(join(rented.lab.folder, "shared/notes"), "haddock");
    await rented.aether(`secret set notes/repository @${rented.writeFile("repository-password", "haddock")}`);
    appendFileSync(rented.composeFile, ownPolicy);
    await deploy();
    await whileVisited("192.0.2.12", async () => {
      goodRows = [...visitor.acknowledged];
      goodBackup = await backUp();
    });
    expect(await rented.aether("volume show notes/db.0.db-data")).toContain("the next is due");
    expect(await rented.aether("volume backup list notes/db.0.db-data")).not.toContain("live files");
  });

  it("takes writes with a new password", async () => {
    await changePassword("second-password");
    await expectGoodRows("192.0.2.12");
  });

  it("gets a masked copy of the backup, which has the first password and reaches neither the original nor the outside", async () => {
    const { operator } = rented;
    const mask = [
      "--mask",
      "psql --host db --command 'update notes set number = -number'",
      "--mask-in",
      "web",
      "--mask-with",
      "db",
    ];
    await operator.succeed("app", "restore", "notes", "--as", "trial", "--backup", goodBackup, ...mask);
    const query = ["psql", "--host", "db", "--no-align", "--tuples-only", "--command", "select number from notes"];
    const { stdout } = await operator.succeed("exec", "trial/web", "--", ...query);
    expect(stdout.trim().split("\n").map(Number)).toEqual(expect.arrayContaining(goodRows.map((row) => 0 - row)));
    for (const [host, port] of Object.entries({ "db.notes.app.aether": "5432", "192.0.2.12": "80" })) {
      const connect = async (service: string) =>
        (await operator.run("exec", service, "--", "nc", "-w", "3", host, port, "-e", "true")).code;
      expect([await connect("notes/web"), await connect("trial/web")], host).toEqual([0, 1]);
    }
    await rented.aether("app expire trial --yes");
    await expectGoodRows("192.0.2.12");
  });

  it("gets its rows and their password back from the backup before a mistake", async () => {
    await runSql(`delete from notes; insert into notes values (${ruin})`);
    await backUp();
    await rented.aether(`app restore notes --backup ${goodBackup} --yes`);
    await expectGoodRows("192.0.2.12");
  });

  it("goes on serving after a deployment whose .env has the password that was taken back", async () => {
    await rented.operator.run("deploy", rented.composeFile, "--wait");
    await expectGoodRows("192.0.2.12");
  });

  it("returns to the second before a DELETE, with all rows until then", async () => {
    let earlier: readonly number[] = [];
    let deletedAt = "";
    await whileVisited("192.0.2.12", async () => {
      const first = visitor.acknowledged.length;
      await visitor.untilVisited(10);
      earlier = visitor.acknowledged.slice(first);
      deletedAt = new Date().toISOString();
      await runSql(`delete from notes; insert into notes values (${ruin})`);
    });
    expect(await rented.aether(`app restore notes --at ${deletedAt} --yes`)).toContain("by its log since backup");
    goodRows = [...goodRows, ...earlier];
    await expectGoodRows("192.0.2.12");
  });

  it("loses at most a minute of rows when its server dies after another change of the password", async () => {
    await changePassword("third-password");
    await writeForAMinute("192.0.2.12");
    const node = await findDatabaseNode();
    await rented.lab.powerOff(await findDatabaseHost());
    await expect.poll(async () => (await rented.operator.run("health")).stdout, patiently).toContain(`node recover ${node}`);
    expect(await rented.aether(`node recover ${node} --host admin@192.0.2.14 --yes`)).toContain("and all serves");
    await expectGoodRows("192.0.2.14");
  });

  it("loses at most a minute of rows when all servers are lost", async () => {
    await rented.aether("backup create");
    await rented.aether("backup push");
    await writeForAMinute("192.0.2.14");
    await Promise.all(hosts.slice(0, 4).map((name) => rented.lab.powerOff(name)));
    const newHosts = "--host admin@192.0.2.15 --host admin@192.0.2.16 --host admin@192.0.2.17";
    expect(await rented.aether(`cluster rebuild ${recoveryFileOf(rented.operator)} ${newHosts} --yes`)).toContain(
      "and all serves",
    );
    await expectGoodRows("192.0.2.15");
  });
});
