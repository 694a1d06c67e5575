/** The handbook's Compose project on one rented server, with real containers and a real PostgreSQL. The steps build on each other. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { programsOf } from "@aether/node/internal/agent/storage/database/postgresql/testing/postgres";
import { hasPebble } from "@aether/node/internal/delivery/certificates/testing/pebble";
import { hasRegistry } from "@aether/node/internal/testing/image-registry";
import { ManualPage } from "../../testing/manual-page.ts";
import { extend, fillIn, Reader } from "../../testing/reader.ts";
import { eventually } from "../testing/rented/compose-cluster.ts";
import { buildImages, registryAddress, serveImages, writeCertificate } from "../testing/rented/registry.ts";
import { rentedObstacle, RentedServers } from "../testing/rented/servers.ts";

const compose = new ManualPage("handbook/compose.md");
const https = new ManualPage("handbook/https.md");
const backups = new ManualPage("handbook/backups.md");
const databases = new ManualPage("handbook/databases.md");
const laptopLost = new ManualPage("handbook/laptop-lost.md");

const server = "192.0.2.11";
const images = { "registry.example.com/shop:1": "docker.io/example/gallery:1", "postgres:17": "postgres:15" };
const pathOfWeb = "cgi-bin/about";

/** More than a pipe's buffer, with an owner and a grant that the new database does not know. */
const oldTables = `create role app login; create role reporter; create database shop owner app;
\\connect shop app
create table notes (note text);
insert into notes values ('imported');
create table customers (id serial primary key, name text);
create table orders (id serial primary key, customer int references customers, item text);
insert into customers (name) values ('Zoë');
insert into orders (customer, item) select 1, md5(n::text) || E'\\t\\\\.\\n' from generate_series(1, 200000) n;
grant select on orders to reporter;`;
const digestOfOrders = "select count(*), md5(string_agg(name || item, '' order by orders.id)) from orders, customers";

let rented: RentedServers;
let reader: Reader;
let backedUpAt = 0;
let backupId = "";

/** As the service `web`, with the password of `.env`. */
const query = (sql: string): Promise<string> =>
  eventually(() => reader.run(`aether exec shop/web -- sh -c 'psql -qAtc "$0" "$DATABASE_URL"' ${quoted(sql)}`), 60_000);
const readNotes = (): Promise<string> => query("select note from notes");
const spoilNotes = (): Promise<string> => query("update notes set note = 'spoilt'");

/** A second that lies after all that has happened, and before all that will. */
async function markSecond(): Promise<string> {
  await sleep(2_000);
  const second = new Date().toISOString().slice(0, 19).replace("T", " ");
  await sleep(2_000);
  return second;
}

function composeChapter(): void {
  it("compose.md deploys and operates the project", async () => {
    reader.write("compose.yaml", fillIn(compose.listing("yaml"), images));
    reader.write(".env", "DB_PASS=hush-hush\n");
    expect.soft(await reader.type(compose.command("aether deploy compose.yaml --dry-run"), images)).not.toContain("warning");
    await reader.type(extend(compose.command("aether secret set registries/"), "<<<ada:letmein"));
    expect(await reader.run("aether secret get registries/registry.example.com")).toBe("ada:letmein");
    await reader.type(compose.command("aether deploy compose.yaml"));
    await reader.run(`curl --fail http://${server}/${pathOfWeb}`);
    await query("create table notes as select 'kept' as note");

    expect.soft(await reader.type(compose.command("aether app list"))).toMatch(/web +running.*http:/);
    await reader.type(compose.command("aether logs shop/web"));
    expect(await reader.type(extend(compose.command("aether exec shop/db"), "<<<'table notes'"))).toContain("kept");
  });

  it("compose.md and laptop-lost.md bring back a lost .env", async () => {
    await reader.run("rm .env");
    const [, history] = await reader.typeAll(compose.block("aether secret env"));
    expect.soft(history).toMatch(/read/i);
    await reader.run("rm .env");
    await reader.type(laptopLost.command("aether secret env shop > .env"));
    expect(reader.read(".env")).toContain('DB_PASS="hush-hush"');

    reader.write("web.env", "GALLERY_TITLE=Shop\n");
    reader.edit("compose.yaml", "    depends_on:", "    env_file: web.env\n    depends_on:");
    await reader.run("aether deploy compose.yaml; rm web.env");
    await reader.type(laptopLost.command("aether secret env shop --service"));
    expect(reader.read("web.env")).toContain('GALLERY_TITLE="Shop"');
  });
}

/** Let's Encrypt's test server stands for Let's Encrypt. It ends with the lab. Resolves with the certificate of its API. */
async function serveAcme(host: string): Promise<string> {
  const { lab } = rented;
  const prefix = join(lab.folder, "acme");
  await writeCertificate(prefix, host);
  const files = { certificate: `${prefix}.crt`, privateKey: `${prefix}.key` };
  const pebble = { listenAddress: `${registryAddress}:14000`, httpPort: 80, tlsPort: 443, ...files };
  await lab.sh(`echo ${quoted(JSON.stringify({ pebble }))} >pebble.json; echo ${server} shop.example.com >>hosts
PEBBLE_VA_NOSLEEP=1 setsid unshare --mount sh -c 'mount --bind hosts /etc/hosts; exec pebble -config pebble.json' </dev/null >pebble.log 2>&1 &`);
  await lab.on("alpha", `echo ${registryAddress} ${host} >>/etc/hosts`);
  return files.certificate;
}

function httpsChapter(): void {
  const readSerial = (): Promise<string> =>
    reader.run(`curl --silent --insecure --write-out '%{certs}' https://shop.example.com/ | grep '^Serial'`);

  it("https.md gets a certificate from an ACME server, and renews it", async () => {
    const directory = { "https://acme-v02.api.letsencrypt.org/directory": "https://acme.example.com:14000/dir" };
    const authority = await serveAcme("acme.example.com");
    await reader.type(extend(https.command("aether ingress tls acme"), `--ca ${authority}`), directory);
    reader.edit("compose.yaml", '    ports: ["80:8000"]\n', https.listing("yaml").replace("services:\n  web:\n", ""));
    const [, routes] = await reader.typeAll(https.block("aether deploy"));
    expect(routes).toMatch(/https:\/\/shop\.example\.com\/.*web/);
    await eventually(() => reader.run("aether ingress tls list | grep issued"), 90_000);
    await reader.type(https.command("aether ingress tls list"));
    expect(await reader.run("curl --write-out '%{redirect_url}' http://shop.example.com/")).toBe("https://shop.example.com/");

    const serial = await readSerial();
    await reader.type(https.command("aether ingress tls renew"));
    await expect.poll(readSerial, { timeout: 90_000, interval: 1_000 }).not.toBe(serial);
  });

  it("https.md serves with the cluster's own authority", async () => {
    reader.edit("compose.yaml", "tls: acme", "tls: cluster");
    await reader.run("aether deploy compose.yaml --wait");
    const site = { "192.0.2.1 ": `${server} `, "https://shop.example.com/": `https://shop.example.com/${pathOfWeb}` };
    const [, page] = await eventually(() => reader.typeAll(https.block("aether ingress tls ca"), site), 60_000);
    expect(page).toContain("Shop");
  });
}

function backupsWithoutChange(): void {
  it("backups.md backs the data up, and fetches one file", async () => {
    await rented.lab.on("alpha", "mkdir -p /mnt/backups/cluster");
    const policy = 'repository = "/mnt/backups/cluster"\npassword = "${secrets:backup/password}"';
    reader.edit("cluster.toml", "\n[volume_backup]\n", `\n[volume_backup]\n${policy}\n`);
    await reader.run("AETHER_SECRET_BACKUP_PASSWORD=tuna aether cluster apply cluster.toml --yes");
    const [created = "", list, volumes] = await reader.typeAll(backups.block("aether app backup create"));
    backedUpAt = Date.now();
    backupId = /backup (\S+) of shop/.exec(created)?.[1] ?? expect.unreachable(created);
    expect.soft(list).toContain(backupId);
    expect.soft(volumes).toMatch(/db\.0\.data.* n1 /);
    expect.soft(await reader.type(backups.command("aether volume backup show"))).toContain("postgresql.conf");
    await reader.type(backups.command("aether volume restore shop/db.0.data --path"));
    expect(reader.read("postgresql.conf")).toContain("listen_addresses");
  });

  it("backups.md makes a staging copy", async () => {
    await reader.type(backups.command("aether app restore shop --as"));
    const spoil = `<<<"psql -U postgres -c 'table notes' -c 'drop table notes'"`;
    expect(await reader.type(extend(backups.command("aether exec shop-copy/db"), spoil))).toContain("kept");
    await reader.type(backups.command("aether app expire"));
    await expect.poll(() => reader.run("aether app list"), { interval: 1_000 }).not.toContain("shop-copy");
    expect(await readNotes()).toBe("kept");
  });
}

function restores(): void {
  it("backups.md returns to a second, and undoes that", async () => {
    await sleep(Math.max(0, backedUpAt + 95_000 - Date.now()));
    await spoilNotes();
    await reader.type(backups.command("aether app restore shop --at"));
    expect(await readNotes()).toBe("kept");
    await reader.type(backups.command("aether app restore shop --undo"));
    expect(await readNotes()).toBe("spoilt");
  });

  it("backups.md restores a chosen backup, the newest one, and one volume", async () => {
    const commands = [
      backups.command("aether app restore shop --backup"),
      backups.command("aether app restore shop"),
      backups.command("aether volume restore shop/db.0.data"),
    ];
    for (const command of commands) {
      await spoilNotes();
      await reader.type(command, { ID: backupId });
      expect.soft(await readNotes(), command.text).toBe("kept");
    }
  });

  it("backups.md returns to a snapshot", async () => {
    await reader.type(backups.command("aether app snapshot create"));
    await spoilNotes();
    await reader.type(backups.command("aether app restore shop --snapshot"));
    expect(await readNotes()).toBe("kept");
    await reader.type(backups.command("aether app snapshot remove"));
    expect(await reader.run("aether app snapshot list shop")).not.toContain("before-upgrade");
  });

  it("backups.md takes back an overwritten secret", async () => {
    const second = await markSecond();
    await reader.run("aether secret set registries/registry.example.com - <<<ada:wrong");
    const [plan] = await reader.typeAll(backups.block("aether backup restore"), { "10m ago": second });
    expect.soft(plan).toContain("nothing was changed");
    expect(await reader.run("aether secret get registries/registry.example.com")).toBe("ada:letmein");
  });
}

/** On the operator's computer, as old.example.com. It ends with the lab. */
async function serveOldDatabase(): Promise<void> {
  const { lab } = rented;
  const asOwner = `runuser -u nobody -- ${programsOf()}`;
  await lab.sh(`echo 127.0.0.1 old.example.com >>hosts; cd /run; install -d -o nobody old
${asOwner}/initdb --no-sync --encoding UTF8 -U postgres old
${asOwner}/pg_ctl -D old -l old/log -o '-k /run/old' start </dev/null >/dev/null
echo ${quoted(Buffer.from(oldTables).toBase64())} | base64 -d | ${programsOf()}/psql -h 127.0.0.1 -U postgres -v ON_ERROR_STOP=1`);
  for (const program of ["pg_dump", "psql"]) lab.wrap(program, [join(programsOf(), program)]);
}

function databasesChapter(): void {
  it("databases.md returns to before a DELETE", async () => {
    await query("update notes set note = 'in no backup'");
    const second = await markSecond();
    await query("delete from notes");
    await reader.typeAll(databases.block("aether app backup list"), { "10m ago": second });
    expect(await readNotes()).toBe("in no backup");
  });

  it("databases.md imports an existing database", async () => {
    await serveOldDatabase();
    const expected = await reader.run(`psql -Atc ${quoted(digestOfOrders)} postgres://app@old.example.com/shop`);
    expect(expected).toMatch(/^200000\|/);
    await reader.typeAll(databases.block("pg_dump"));
    expect(await query(digestOfOrders)).toBe(expected);
    expect(await readNotes()).toBe("imported");
    expect(await query("insert into customers (name) values ('Ada') returning id")).toBe("2");
    await eventually(() => reader.run(`curl --fail --insecure https://shop.example.com/${pathOfWeb}`), 60_000);
  });

  it("an import that fails changes nothing", async () => {
    await reader.run("echo 'create extension missing;' >>dump.sql");
    await reader.type({ ...databases.command("aether exec shop/db"), exitCode: 3 });
    expect(await query("select count(*) from customers")).toBe("2");
  });
}

function ownPolicy(): void {
  it("backups.md gives the project its own repository", async () => {
    await rented.lab.on("alpha", "mkdir -p /mnt/backups/shop");
    reader.write("compose.yaml", reader.read("compose.yaml") + backups.listing("yaml"));
    reader.write("password.txt", "a password of its own\n");
    await reader.typeAll(backups.block("aether secret set shop/backup"));
    await reader.run("aether app backup create shop");
    expect(await rented.lab.on("alpha", "ls /mnt/backups/shop/snapshots")).not.toBe("");
  });
}

describe.skipIf(rentedObstacle() !== null || !hasRegistry() || !hasPebble)("the shop", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    const storage = await buildImages();
    rented = await RentedServers.rentBare([{ name: "alpha", engine: "podman", diskGiB: 40 }]);
    await serveImages(rented, storage, ["alpha"]);
    rented.lab.wrap("curl", ["/usr/bin/curl"]);
    reader = new Reader(rented.operator);
    await reader.run(`aether cluster init --host admin@${server}; aether cluster bootstrap`);
  }, 900_000);
  afterAll(() => rented.close(), 120_000);

  composeChapter();
  httpsChapter();
  backupsWithoutChange();
  restores();
  databasesChapter();
  ownPolicy();
});
