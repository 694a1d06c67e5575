/**
 * Each kind of restore gives back an application that works when the command ends. Its database keeps its first password in its volume,
 * and the web service logs in with the present one. The tests build on each other.
 */
import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { pathOf } from "@aether/node/internal/agent/storage/backup/testing/servers";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { destroyAndKeepSecret, patiently } from "../../journey/testing/lost-cluster.ts";
import { Operator } from "../../testing/operator.ts";

const operator = new Operator(
  "working",
  '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nagents = true\nentrances = true\n',
);
const at = (name: string): string => join(operator.folder, name);

const database = `const fs = require("fs");
if (!fs.existsSync("data/password")) fs.writeFileSync("data/password", process.env.PASSWORD);
require("http").createServer((request, response) => {
  response.end(request.url === "/" + fs.readFileSync("data/password") ? "welcome " + request.url.slice(1) : "wrong password");
}).listen(process.env.PORT, process.env.AETHER_HOST);`;
const web = `require("http").createServer(async (request, response) => {
  response.end(await fetch(process.env.DB + "/" + process.env.PASSWORD).then((answer) => answer.text(), String));
}).listen(process.env.PORT, process.env.AETHER_HOST);`;

const blueprint = (): string => `name = "shop"
generated_secrets = ["\${env:app.name}/db"]
shared = ["secret:backup/password", "repository:${at("repository")}"]
deployment = { healthy_for = "0s", observe = "0s" }
backup = { repository = "${at("repository")}", password = "\${secrets:backup/password}" }
[[services]]
name = "db"
command = ${JSON.stringify(["node", "-e", database])}
cpu = 0.1
ports = [{ name = "http", protocol = "http" }]
health = { path = "/", interval = "1s", timeout = "20s", failures = 30 }
volumes = [{ name = "data", path = "data", size = "1MiB" }]
environment = { PASSWORD = "\${secrets:\${env:app.name}/db}" }
[[services]]
name = "web"
command = ${JSON.stringify(["node", "-e", web])}
instances = 1
cpu = 0.1
uses = ["db"]
health = { path = "/", interval = "1s", timeout = "20s", failures = 30 }
routes = [{ host = "*", path = "/\${env:app.name}" }]
environment = { DB = "http://\${services:db}", PASSWORD = "\${secrets:\${env:app.name}/db}" }
`;

const job = (name: string): string => `name = "${name}"
type = "job"
schedule = "0 0 29 2 *"
command = ["touch", "data/report"]
volumes = [{ name = "data", path = "data", size = "1MiB" }]
backup = { repository = "${at("repository")}", password = "\${secrets:backup/password}" }
`;

async function aether(line: string): Promise<string> {
  const { stdout, stderr } = await operator.succeed(...line.split(" "));
  return stdout + stderr;
}

const backUpCluster = async (): Promise<string> => (await operator.json<{ commit: string }>("backup", "create")).commit;

let entrance = "";

async function bootstrap(flags = ""): Promise<string> {
  const printed = await aether(`cluster bootstrap ${operator.file}${flags}`);
  entrance = /entrances: (\S+)/.exec(printed)?.[1] ?? expect.unreachable(printed);
  return printed;
}

const visit = async (application: string): Promise<string> => (await fetch(`${entrance}/${application}`)).text();

describe.skipIf(pathOf("restic") === undefined)("a restore", { timeout: 300_000 }, () => {
  let withoutShop = "";
  let welcome = "";
  let secretLine = "";
  let beforeFirstRun = "";

  beforeAll(async () => {
    const files = { password: "pa55word", "shop.toml": blueprint(), "ran.toml": job("ran"), "idle.toml": job("idle") };
    for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text);
    makeQuickRepository(at("repository"), files.password);
    await bootstrap();
    await aether(`secret set backup/password @${at("password")}`);
    withoutShop = await backUpCluster();
    await aether(`deploy ${at("shop.toml")}`);
    welcome = await visit("shop");
    expect(welcome).toMatch(/^welcome \w{32}$/);
    await aether("app backup create shop");
  }, 200_000);
  afterAll(() => operator.dispose());

  it("of another copy's volume brings that copy's password, and an undo takes it back", async () => {
    await aether(`deploy ${at("shop.toml")} --name stage`);
    await expect.poll(() => visit("stage"), patiently).toContain("welcome");
    const own = await visit("stage");
    const printed = await aether("volume restore stage/db.0.data --from-volume shop/db.0.data --yes");
    expect(await visit("stage")).toBe(welcome);
    expect(printed).toContain("the secret stage/db has the value of the restored data now");
    await aether("app restore stage --undo --yes");
    expect(await visit("stage")).toBe(own);
  });

  describe("as a copy", () => {
    const copy = (...flags: readonly string[]) => ["app", "restore", "live", "--as", "trial", "--internet", ...flags];
    const inside = async (service: string, script: string) =>
      (await operator.succeed("exec", service, "--", "sh", "-c", script)).stdout;
    const logIn = () =>
      inside("trial/web", `node -e 'fetch(process.env.DB + "/" + process.env.PASSWORD).then((a) => a.text()).then(console.log)'`);
    const listSnapshots = () => readdirSync(at("repository/snapshots"));

    /** The password and the one row change after the backup, and again after the snapshot. */
    async function change(value: string): Promise<void> {
      writeFileSync(at("value"), value);
      await inside("live/db", `printf ${value} > data/password; printf ${value} > data/row`);
      await aether(`secret set live/db @${at("value")}`);
      await vi.waitFor(async () => expect(await visit("live")).toBe(`welcome ${value}`), patiently);
    }

    beforeAll(async () => {
      await aether(`deploy ${at("shop.toml")} --name live --lifetime 1d`);
      await change("first");
      await aether("app backup create live");
      await change("second");
      await aether("app snapshot create live --name noon");
      await change("third");
    }, 200_000);

    it("of a backup has its data and its password, and no route, and leaves the original and its repository alone", async () => {
      const before = { backups: listSnapshots(), epoch: await inside("live/db", "echo $AETHER_EPOCH") };
      const { stderr } = await operator.succeed(...copy());
      expect(stderr).toContain("the route */live of web");
      expect(await logIn()).toBe("welcome first\n");
      expect(await visit("live")).toBe("welcome third");
      expect({ backups: listSnapshots(), epoch: await inside("live/db", "echo $AETHER_EPOCH") }).toEqual(before);
      expect((await operator.run("app", "backup", "create", "trial")).stderr).toContain("no volume of trial has a repository");
    });

    it("of a snapshot replaces the earlier copy, with consent", async () => {
      expect(await operator.run(...copy("--snapshot", "noon"))).toMatchObject({
        code: 4,
        stderr: expect.stringContaining("--yes"),
      });
      await operator.succeed(...copy("--snapshot", "noon", "--yes"));
      expect(await logIn()).toBe("welcome second\n");
    });

    it("never starts if its mask fails", async () => {
      const failed = await operator.run(...copy("--now", "--yes", "--mask", "echo no such table; exit 3", "--mask-in", "db"));
      expect(failed).toMatchObject({ code: 1, stderr: expect.stringContaining("aether logs trial/mask-data") });
      expect(await aether("logs trial/mask-data")).toContain("no such table");
      await aether("app start trial --detach");
      await expect
        .poll(async () => (await operator.run("why", "trial/db")).stdout, patiently)
        .toContain("the copy trial has failed");
      expect((await operator.run(...copy("--now", "--yes"))).stderr).toContain("trial is a masked copy");
    });

    it("of the present is masked while only its database runs, although the command and the leader are killed", async () => {
      const mask = `touch ${at("masking")}; until test -e ${at("go")}; do sleep 0.1; done; sed -i "s/\${PASSWORD}/masked/" data/row`;
      const making = operator.begin(copy("--now", "--yes", "--mask", mask, "--mask-in", "db", "--mask-with", "db"));
      await expect.poll(() => existsSync(at("masking")), patiently).toBe(true);
      making.process.kill("SIGKILL");
      expect(await inside("trial/db", "cat data/row")).toBe("third");
      expect((await operator.run("exec", "trial/web", "--", "true")).code).not.toBe(0);
      await operator.killMember("n1");
      await aether("cluster start");
      writeFileSync(at("go"), "");
      await expect.poll(() => logIn().catch(String), patiently).toBe("welcome third\n");
      expect(await inside("trial/db", "cat data/row")).toBe("masked");
      expect(await inside("live/db", "cat data/row")).toBe("third");
      expect(await aether("app snapshot list live")).not.toContain("copy-");
    });

    it("is deleted with its volumes and secrets", async () => {
      for (const name of ["trial", "live"]) await aether(`app expire ${name} --yes`);
      await expect.poll(() => aether("volume list"), patiently).not.toMatch(/trial|live/);
      expect(await aether("secret list")).not.toContain("trial");
      await expect.poll(() => visit("shop"), patiently).toBe(welcome);
    });
  });

  it("shows the password neither in the log nor among restic's arguments", async () => {
    const env = { ...process.env, RESTIC_PASSWORD: "pa55word" };
    const listing = execFileSync("restic", ["-r", at("repository"), "--no-cache", "--no-lock", "snapshots", "--json"], { env });
    const tag = /"secrets=([\w-]+)"/.exec(String(listing))?.[1] ?? expect.unreachable(String(listing));
    const { stdout: events } = await operator.succeed("events", "--from-index", "1", "-o", "json");
    expect(events).toContain("SecretValueKept");
    const password = welcome.slice("welcome ".length);
    for (const form of [password, btoa(password)]) expect(events + Buffer.from(tag, "base64url").toString()).not.toContain(form);
  });

  it("of the cluster to a time before the application keeps the volume with its password, and needs consent for it", async () => {
    const refused = await operator.run("backup", "restore", withoutShop, "--yes");
    expect(refused).toMatchObject({ code: 4, stderr: expect.stringMatching(/--confirm-volume \S*db.0.data/) });
    const printed = await aether(
      `backup restore ${withoutShop} --yes --confirm-volume shop/db.0.data --confirm-volume stage/db.0.data`,
    );
    expect(printed).toMatch(/volume \S*db.0.data is left unused/);
    expect(printed).toContain("= secret shop/db stays as it is");
    await expect.poll(() => aether("secret list -o json"), patiently).not.toContain("workload ");
    expect(await operator.run("secret", "remove", "shop/db")).toMatchObject({
      code: 4,
      stderr: expect.stringContaining("--force"),
    });
    await aether(`deploy ${at("shop.toml")}`);
    await expect.poll(() => visit("shop"), patiently).toBe(welcome);
  });

  it("of the application in a cluster with another cluster secret brings the password", async () => {
    await aether(`apply ${at("ran.toml")} ${at("idle.toml")} --yes`);
    beforeFirstRun = await backUpCluster();
    await aether("workload restart ran");
    await expect.poll(async () => (await operator.run("volume", "backup", "create", "ran.0.data")).code, patiently).toBe(0);
    await aether(`backup download ${at("copy.git")}`);
    secretLine = await destroyAndKeepSecret(operator);

    await bootstrap();
    await aether(`secret set backup/password @${at("password")}`);
    await aether(`deploy ${at("shop.toml")}`);
    expect(await aether("app restore shop --yes")).not.toContain("warning");
    expect(await visit("shop")).toBe(welcome);
  });

  it("into a rebuilt cluster says what is down, and holds a volume that got its data after the cluster's backup", async () => {
    await destroyAndKeepSecret(operator);
    appendFileSync(operator.file, `[security]\n${secretLine}\n`);
    const printed = await bootstrap(` --from-backup ${at("copy.git")}@${beforeFirstRun}`);
    expect(printed).toMatch(/still down:\n +shop\/db: the data of volume shop\/db.0.data is missing/);
    expect(printed).toContain("aether volume restore ran.0.data");
    expect(printed).not.toContain("idle.0.data");
    expect(await aether("app restore shop --yes")).not.toContain("present data");
    expect(await visit("shop")).toBe(welcome);
    await aether("volume restore ran.0.data --yes");
    expect(await aether("volume list")).not.toContain("old-cluster");
  });

  it("brings back a password that a person has chosen and changed since, and its plan says so", async () => {
    writeFileSync(at("chosen.toml"), blueprint().replace(/^generated_secrets.*\n/m, ""));
    await aether(`secret set chosen/db @${at("password")}`);
    await aether(`deploy ${at("chosen.toml")} --name chosen`);
    await expect.poll(() => visit("chosen"), patiently).toBe("welcome pa55word");
    await aether("app backup create chosen");
    writeFileSync(at("changed"), "changed");
    await operator.succeed("exec", "chosen/db", "--", "sh", "-c", "printf changed > data/password");
    await aether(`secret set chosen/db @${at("changed")}`);
    await expect.poll(() => visit("chosen"), patiently).toBe("welcome changed");

    expect(await aether("app restore chosen --yes")).toContain("the secret chosen/db was set later, and goes back");
    expect(await visit("chosen")).toBe("welcome pa55word");
    await aether("app restore chosen --undo --yes");
    expect(await visit("chosen")).toBe("welcome changed");
  });

  it("of the cluster lists a stop and a maintenance as kept, with commands that end them", async () => {
    const commit = await backUpCluster();
    await aether("app stop chosen/db");
    await aether("ingress maintenance on chosen/web");
    const printed = await aether(`backup restore ${commit} --yes`);
    const remedies = Array.from(printed.matchAll(/^ {4}aether (.*)$/gm), ([, line = ""]) => line);
    expect(remedies).toEqual(["app start chosen/db", "ingress maintenance off chosen/web"]);
    for (const line of remedies) await aether(line);
    await expect.poll(() => visit("chosen"), patiently).toBe("welcome changed");
  });
});
