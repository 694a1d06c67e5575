/**
 * Two tenants on three rented servers without a firewall, whose cluster file has only a name and three addresses. The tenant `shop` runs a
 * Compose project with PostgreSQL. A stranger and the tenant `rival` try to get at it. The steps build on each other.
 */
import { appendFileSync, copyFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { exit } from "../base/terminal/failure.ts";
import { repositoryPassword } from "./testing/lost-cluster.ts";
import { buildNotesProject } from "./testing/notes-project.ts";
import { captureSecrets } from "./testing/rented/network.ts";
import { openOffSite } from "./testing/rented/off-site.ts";
import { rentedObstacle, RentedServers, servers } from "./testing/rented/servers.ts";
import { Stranger } from "./testing/rented/stranger.ts";
import { NotesVisitor } from "./testing/rented/visitor.ts";

const hosts = servers.slice(0, 3);
const addresses = hosts.map(({ address }) => address);
const clusterFile = `[cluster]\nname = "rented"\n${addresses.map((address) => `[[hosts]]\naddress = "${address}"\n`).join("")}`;
/** Of ssh, of an entrance, and the two of a member, which take only TLS. */
const publicPorts = [22, 80, 443, 7400, 8400];
/** No list of names takes this variable for a password. */
const licence = "only-the-shop-knows-this";
const databaseVolume = "notes/db.0.db-data";

/** Has an instance on every node, and so one beside the database. */
const spyFile = `name = "spy"
type = "daemon"
image = "./notes.tar"
command = ["sleep", "100000"]
user = "0"
cpu = 0.1
memory = "64MiB"
volumes = [{ name = "loot", path = "/loot", size = "8MiB" }]
`;

let rented: RentedServers;
let visitor: NotesVisitor;

/** Each tenant's operator has a computer of their own. */
async function runAs(tenant: string, ...words: readonly string[]): Promise<{ code: number | null; printed: string }> {
  const { operator, composeFile } = rented;
  const environment = { AETHER_HOME: join(operator.folder, `home-${tenant}`) };
  const { code, stdout, stderr } = await operator.begin(words, environment, dirname(composeFile)).ended;
  return { code, printed: stdout + stderr };
}

async function succeedAs(tenant: string, ...words: readonly string[]): Promise<string> {
  const { code, printed } = await runAs(tenant, ...words);
  expect(code, `aether ${words.join(" ")}\n${printed}`).toBe(exit.done);
  return printed;
}

async function addTenant(name: string, grants: string): Promise<void> {
  const accessFile = join(rented.operator.folder, `${name}.pem`);
  await rented.aether(`tenant set ${name} ${grants}`);
  await rented.aether(`operator add deploy --tenant ${name} --file ${accessFile}`);
  await succeedAs(name, "context", "import", accessFile);
}

/** What the script prints in each of the rival's containers, where it runs as root. */
const spy = (script: string): Promise<readonly string[]> =>
  Promise.all(["n1", "n2", "n3"].map((node) => succeedAs("rival", "exec", `spy.${node}`, "--", "sh", "-c", `${script}; true`)));

async function openForBusiness(): Promise<void> {
  rented = await RentedServers.rentBare(hosts);
  const { lab, operator, composeFile } = rented;
  visitor = await NotesVisitor.arrive(lab);
  await buildNotesProject(dirname(composeFile));
  writeFileSync(operator.file, clusterFile);
  await rented.aether(`cluster bootstrap ${operator.file}`);
  await addTenant("shop", "--hosts notes.example.com");
  await addTenant("rival", "--cpu 1");

  copyFileSync(join(dirname(composeFile), "password.compose.yaml"), composeFile);
  rented.editCompose("PGPASSWORD: ${DB_PASS}", "PGPASSWORD: ${DB_PASS}\n      LICENCE: ${LICENCE}");
  rented.writeFile("notes/.env", `DB_PASS=first-password\nLICENCE=${licence}\n`);
  await succeedAs("shop", "deploy", composeFile, "--wait");
  await succeedAs("rival", "run", rented.writeFile("notes/spy.toml", spyFile));
  visitor.begin(addresses);
  await visitor.untilServed();
}

describe.skipIf(rentedObstacle() !== null)("tenants of a cluster with the shortest file", { timeout: 600_000 }, () => {
  beforeAll(openForBusiness, 900_000);
  afterAll(async () => {
    await visitor.leave();
    await rented.close();
  }, 120_000);

  it("a stranger reaches only ssh, the entrances and the members", async () => {
    const stranger = await Stranger.arrive(rented.lab);
    expect(Object.values(await stranger.scanAddresses(addresses))).toEqual(addresses.map(() => publicPorts));
  });

  it("no cookie and no SQL can be read between the servers", async () => {
    expect(await captureSecrets(rented, visitor)).toEqual([]);
  });

  it("the rival connects to none of the shop's ports, which the shop's own service reaches", async () => {
    const shown = await Promise.all(
      ["db", "cache", "web"].map((name) => rented.operator.json<WorkloadShown>("workload", "show", name)),
    );
    const places = shown.flatMap(({ instances }) => instances.flatMap(({ addresses: own }) => Object.values(own)));
    const knock = places.map((place) => `busybox nc -w 2 ${place.replace(":", " ")} -e true && echo open ${place}`).join("; ");
    expect(places).toHaveLength(3);
    expect((await succeedAs("shop", "exec", "notes/web", "--", "sh", "-c", knock)).match(/^open/gm)).toHaveLength(3);
    expect((await spy(knock)).filter((printed) => /^open/m.test(printed))).toEqual([]);
  });

  it("the rival neither mounts nor reads the shop's volume", async () => {
    const { node } = await rented.operator.json<{ node: string }>("volume", "show", databaseVolume);
    const path = await rented.lab.on(hosts[Number(node.slice(1)) - 1]!.name, "find /var/lib/aether* -name PG_VERSION | head -1");
    expect(path).toContain("PG_VERSION");
    expect((await spy(`cat ${path.trim()} && echo opened`)).join("")).not.toContain("opened");
    expect((await runAs("rival", "volume", "show", databaseVolume)).code).toBe(exit.notFound);
    for (const keys of [
      'volumes = [{ name = "db-data", from = "db.0", path = "/loot", size = "5GiB", access = "read-only" }]',
      `mounts = [{ source = "${dirname(path.trim())}", path = "/loot", read_only = true }]`,
    ]) {
      const thief = rented.writeFile(
        "notes/thief.toml",
        `name = "thief"\nimage = "./notes.tar"\ncommand = ["sleep", "100"]\n${keys}\n`,
      );
      const { code, printed } = await runAs("rival", "run", thief);
      expect(code, printed).toBe(exit.rejected);
    }
  });

  it("the rival gets none of the shop's secrets", async () => {
    expect(await succeedAs("shop", "secret", "get", "notes/LICENCE")).toContain(licence);
    const search = `grep -a -r -l -s ${licence.replace("s", "[s]")} /proc/[0-9]*/environ /run /tmp`;
    const onHosts = await Promise.all(hosts.map(({ name }) => rented.lab.on(name, `${search} | head -1`)));
    expect(onHosts.join("")).not.toBe("");
    expect((await spy(search)).join("")).toBe("");
    for (const name of ["notes/LICENCE", "tenants/shop/notes/LICENCE"]) {
      const { code, printed } = await runAs("rival", "secret", "get", name);
      expect([code, printed.includes(licence)]).toEqual([exit.notFound, false]);
    }
  });

  it("the rival neither lists nor restores the shop's backups", async () => {
    const { repository } = await openOffSite(rented);
    await rented.aether(`secret set backup/password @${rented.writeFile("password", repositoryPassword)}`);
    appendFileSync(
      rented.operator.file,
      `[volume_backup]\nrepository = "${repository}"\npassword = "\${secrets:backup/password}"\n`,
    );
    await rented.aether(`cluster apply ${rented.operator.file} --yes`);
    const { id } = await rented.operator.json<{ id: string }>("app", "backup", "create", "notes");
    expect((await runAs("rival", "app", "backup", "list", "notes")).code).toBeOneOf([exit.notFound, exit.rejected]);
    const { code, printed } = await runAs("rival", "volume", "restore", "spy.n1.loot", "--backup", id, "--yes");
    expect(code, printed).not.toBe(exit.done);
    expect((await spy("ls /loot")).join("")).not.toContain("cluster");
  });

  it("the shop has served its visitor all the while", async () => {
    expect([visitor.failures, await visitor.missing()]).toEqual([[], []]);
  });
});
