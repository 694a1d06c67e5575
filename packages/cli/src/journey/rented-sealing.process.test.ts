/**
 * 0.8.0 runs a Compose project under podman and Docker, and stores most values of its `.env` in clear. The upgrade seals them while a
 * visitor writes and reads back. The steps build on each other.
 */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import type { BackupTaken } from "../base/context/api.ts";
import { builtCommand } from "../testing/built-command.ts";
import { previousFixture } from "../testing/release-fixtures.ts";
import { installReleaseWithNode } from "../testing/releases.ts";
import { buildNotesProject } from "./testing/notes-project.ts";
import { rentedObstacle, RentedServers, servers } from "./testing/rented/servers.ts";
import { NotesVisitor } from "./testing/rented/visitor.ts";

const members = servers.slice(0, 3);
const patiently = { timeout: 60_000, interval: 1_000 };

/** n2 has Docker, and the others have podman. The visitor needs only `cache`, and a step restarts the spare ones. */
const nodeOfRedis = { cache: "n2", queue: "n3", "spare-docker": "n2", "spare-podman": "n1" };
const spares = ["spare-docker", "spare-podman"];

/** Only a check that has the server's password writes to /tmp/checked. */
const redisService = ([name, node]: readonly [string, string]): string => `  ${name}:
    image: notes
    command: redis-server --requirepass \${WORD} --save ""
    environment:
      LICENCE: \${LICENCE}
    expose: [6379]
    healthcheck:
      test: redis-cli -a \${WORD} ping | grep PONG && echo \${STAMP} >/tmp/checked
      interval: 3s
    x-aether: { image: ./notes.tar, constraints: { nodes: [${node}] } }
`;

/** 0.8.0 takes only DB_PASS for a password. So web starts with a secret among its variables, and Redis without one. */
const composeText = `name: notes
services:
${Object.entries(nodeOfRedis).map(redisService).join("")}
  db:
    image: notes
    command: [/app/database]
    environment:
      POSTGRES_PASSWORD: \${DB_PASS}
    expose: [5432]
    volumes: [db-data:/var/lib/postgresql/data]
    healthcheck:
      test: [CMD, psql, --host, /tmp, --command, "select from notes limit 1"]
      interval: 5s
    x-aether: { image: ./notes.tar, constraints: { nodes: [n1] } }
  web:
    image: notes
    command: [/app/web]
    environment:
      PGPASSWORD: \${DB_PASS}
      REDISCLI_AUTH: \${WORD}
    expose: [8000]
    depends_on: [db, cache]
    scale: 2
    x-aether:
      image: ./notes.tar
      constraints: { nodes: [n2, n3] }
      routes: [{ host: notes.example.com }]
volumes:
  db-data:
    x-aether: { size: 256MiB }
`;

/** A shell cannot set a variable with a dot in its name. */
const manyVariables = ["log.level", ...Array.from({ length: 199 }, (_, at) => `SETTING_${at}`)].map(
  (name) => `${name}=marked-${name}`,
);

let rented: RentedServers;
let visitor: NotesVisitor;
let containers: readonly string[] = [];

function writeValues(edition: string): void {
  const lines = ["WORD", "LICENCE", "STAMP"].map((name) => `${name}=marked-${name}-${edition}\n`);
  rented.writeFile("notes/.env", `DB_PASS=marked-database\n${lines.join("")}`);
}

const findMarks = (text: string): readonly string[] => [...new Set(text.match(/marked-[\w.-]+/g))].toSorted();

/** A restarted container has another start. */
async function listContainers(): Promise<readonly string[]> {
  const onHosts = members.map(({ name, engine }) =>
    rented.lab.on(name, `${engine} inspect --format '{{.Name}} {{.State.StartedAt}}' $(${engine} ps --quiet) | sort`),
  );
  return (await Promise.all(onHosts)).flatMap((lines) => lines.trim().split("\n"));
}

async function exec(service: string, ...words: readonly string[]): Promise<string> {
  const { stdout, stderr } = await rented.operator.run("exec", `notes/${service}`, "--", ...words);
  return stdout + stderr;
}

/** In a variable, in the server's command, and in a check that runs from now on. */
async function expectValues(services: readonly string[], edition: string): Promise<void> {
  const script = `rm -f /tmp/checked; echo $LICENCE; redis-cli --no-auth-warning -a marked-WORD-${edition} config get requirepass
    for _ in $(seq 45); do [ -s /tmp/checked ] || sleep 1; done; cat /tmp/checked`;
  const expected = ["LICENCE", "STAMP", "WORD"].map((name) => `marked-${name}-${edition}`);
  const printed = await Promise.all(services.map((service) => exec(service, "sh", "-c", script)));
  for (const [at, text] of printed.entries()) expect.soft(findMarks(text), `${services[at]}: ${text}`).toEqual(expected);
}

async function readNewBackup(): Promise<string> {
  const { commit } = await rented.operator.json<BackupTaken>("backup", "create");
  const folder = join(rented.operator.folder, `backup-${Date.now()}`);
  await rented.aether(`backup download ${folder}`);
  return execFileSync("git", ["--git-dir", join(folder, "backup.git"), "archive", commit], { maxBuffer: 2 ** 28 }).toString();
}

async function formPreviousCluster(): Promise<void> {
  rented = await RentedServers.rentBare(members);
  const { lab, operator, composeFile } = rented;
  visitor = await NotesVisitor.arrive(lab);
  // The previous release installs no packages by itself.
  const installation = "apt-get update; apt-get install --yes --no-install-recommends git haproxy";
  await Promise.all([buildNotesProject(dirname(composeFile)), ...members.map(({ name }) => lab.on(name, installation))]);
  operator.command = installReleaseWithNode(previousFixture, join(operator.folder, "previous"));
  await rented.aether(`cluster init ${operator.file} ${members.map(({ address }) => `--host admin@${address}`).join(" ")}`);
  await rented.aether(`cluster bootstrap --config ${operator.file}`);
  writeFileSync(composeFile, composeText);
  writeValues("first");
  await rented.aether(`deploy ${composeFile} --wait`);
  visitor.begin(members.map(({ address }) => address));
  await visitor.untilServed();
  containers = await listContainers();
}

describe.skipIf(rentedObstacle() !== null)("containers that 0.8.0 has started with values of .env", { timeout: 600_000 }, () => {
  beforeAll(formPreviousCluster, 900_000);
  beforeEach(({ onTestFailed }) => onTestFailed(async () => void process.stderr.write(await rented.describe()), 60_000));
  afterAll(async () => {
    await visitor.leave();
    await rented.close();
  }, 120_000);

  it("run on through the upgrade, which takes the values out of new backups", async () => {
    rented.operator.command = builtCommand;
    await rented.aether("cluster upgrade --yes");
    expect.soft(findMarks(await readNewBackup())).toEqual(["marked-LICENCE-first", "marked-STAMP-first", "marked-WORD-first"]);
    await rented.aether("cluster upgrade --yes --finalize");
    await expect.poll(async () => findMarks(await readNewBackup()), patiently).toEqual([]);
    await expectValues(["cache", "queue"], "first");
    expect.soft(findMarks(await exec("web", "env"))).toEqual(["marked-WORD-first", "marked-database"]);
    expect(await listContainers()).toEqual(containers);
  });

  it("start again with the sealed values", async () => {
    const before = await listContainers();
    await Promise.all(spares.map((service) => rented.aether(`app restart notes/${service}`)));
    await expectValues(spares, "first");
    containers = await listContainers();
    const restarted = containers.filter((container) => !before.includes(container));
    expect(new Set(restarted.map((container) => /spare-(?:docker|podman)/.exec(container)?.[0]))).toEqual(new Set(spares));
  });

  it("run on through the deployment of the unchanged project, whose own secrets replace the sealed ones", async () => {
    const listSecrets = () => rented.aether("secret list");
    expect.soft(await listSecrets()).toContain("notes/sealed/cache-");
    await rented.aether(`deploy ${rented.composeFile} --wait`);
    expect.soft(await rented.aether("export application/notes")).toContain("${secrets:notes/WORD}");
    await expect.poll(listSecrets, patiently).not.toMatch(/sealed\/(?:cache|queue|spare|web)-/);
    await expectValues(Object.keys(nodeOfRedis), "first");
    expect(await listContainers()).toEqual(containers);
  });

  it("have served the visitor all the while", async () => {
    await visitor.untilVisited();
    await visitor.leave();
    expect([visitor.failures, await visitor.missing()]).toEqual([[], []]);
  });

  it("are replaced by containers with changed values, and with 200 more from an env file", async () => {
    writeValues("second");
    rented.writeFile("notes/many.env", `${manyVariables.join("\n")}\n`);
    for (const service of ["cache", "queue"]) rented.editCompose(`  ${service}:\n`, `  ${service}:\n    env_file: many.env\n`);
    await rented.aether(`deploy ${rented.composeFile} --wait`);
    await expectValues(Object.keys(nodeOfRedis), "second");
    for (const service of ["cache", "queue"])
      expect.soft((await exec(service, "env")).split("\n"), service).toEqual(expect.arrayContaining(manyVariables));
    visitor.begin(visitor.entrances);
    await visitor.untilServed();
  });

  it("have no value in what a viewer reads, or in a new backup", async () => {
    const { operator } = rented;
    const accessFile = join(operator.folder, "eve.pem");
    const runAsViewer = (line: string) => operator.begin(line.split(" "), { AETHER_HOME: join(operator.folder, "eve") }).ended;
    await rented.aether(`operator add eve --role viewer --file ${accessFile}`);
    await runAsViewer(`context import ${accessFile}`);
    for (const line of ["workload show notes/cache -o json", "events -o json", "export application/notes"]) {
      const { stdout, stderr } = await runAsViewer(line);
      expect.soft(stdout + stderr, line).toContain("LICENCE");
      expect.soft(findMarks(stdout + stderr), line).toEqual([]);
    }
    expect(findMarks(await readNewBackup())).toEqual([]);
  });
});
