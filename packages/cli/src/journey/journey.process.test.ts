/**
 * The journey: the reference application (docs/start/build-an-application.md) lives through what an application meets, while a visitor writes and
 * reads back through an entrance. Only what that visitor or a program inside a workload sees is asserted. The steps build on each other.
 */
import { createHash, createHmac } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { signedBundle, testKey } from "@aether/node/internal/agent/bundles/testing/fake-root";
import { buildRepository, type DebianRoot } from "@aether/node/internal/agent/maintenance/rollout/packages/testing/debian-root";
import { writeArchive } from "@aether/node/internal/host/role-bundle/write";
import type { BackupTaken } from "../base/context/api.ts";
import { makeTestBundle } from "../testing/releases.ts";
import { ShiftedClock } from "../testing/shifted-clock.ts";
import { canRunGuestbook } from "./testing/guestbook.ts";
import { Journey } from "./testing/journey.ts";
import { Visitor, type Visit } from "./testing/visitor.ts";

const patiently = { timeout: 150_000, interval: 200 };
/** Long enough for every lease to end. `AETHER_TESTS=all` takes five minutes. */
const outageMs = process.env["AETHER_TESTS"] === "all" ? 300_000 : 40_000;
const hasDigest = (algorithm: string) => (visit: Visit) =>
  visit.digest === createHash(algorithm).update(visit.text).digest("hex");
const isSigned = (key: string) => (visit: Visit) =>
  visit.signature === createHmac("sha256", key).update(visit.text).digest("hex");

let journey: Journey;
let visitor: Visitor;
/** It has the database's volume, and the visitor's entrance. */
let home = "";
let hasFailed = false;
const auditCopy = (): string => join(journey.operator.folder, "audit");

/** The next visits that succeed. */
async function nextVisits(count: number): Promise<readonly Visit[]> {
  const from = visitor.visits.length + 1;
  await expect.poll(() => visitor.visits.length, patiently).toBeGreaterThanOrEqual(from + count);
  return visitor.visits.slice(from, from + count);
}

/** Waits for ten visits in a row of which this is true. */
async function untilAll(holds: (visit: Visit) => boolean): Promise<void> {
  await expect.poll(async () => (await nextVisits(10)).every(holds), patiently).toBe(true);
}

/** The numbers of the API's instances that answer. */
async function apiSlots(): Promise<readonly string[]> {
  const answers = await Promise.all(Array.from({ length: 12 }, () => visitor.get("/api/alive")));
  return [...new Set(answers.map((instance) => instance.split(".")[1] ?? ""))].toSorted();
}

/** Waits until the visitor is served again, and forgets the requests that were lost until then. */
async function forgiveOutage(): Promise<void> {
  const isSteady = async (): Promise<boolean> => {
    visitor.lost.length = 0;
    await nextVisits(20);
    return visitor.lost.length === 0;
  };
  await expect.poll(isSteady, patiently).toBe(true);
}

/** A step may lose no request, and no acknowledged write. */
function step(title: string, act: () => Promise<void>): void {
  it(title, { timeout: 400_000 + outageMs }, async () => {
    if (hasFailed) throw new Error("an earlier step has failed");
    hasFailed = true;
    await act();
    await nextVisits(5);
    hasFailed = false;
    expect(visitor.lost.splice(0), journey.readApiErrors()).toEqual([]);
    expect(await visitor.missing()).toEqual([]);
  });
}

function releases(): void {
  step("the first deployment brings all services up in their order", async () => {
    mkdirSync(auditCopy());
    await journey.aether(`cluster audit sink set archive ${auditCopy()}`);
    await journey.setSecret("db", "a pass'word $1");
    await journey.setSecret("key", "first");
    // Without root the name depends on the machine's user namespaces, so the example has the reference.
    if (process.getuid?.() === 0) journey.editFile("nginx.conf", "${services:api}", "api:8000");
    await journey.deploy();
    home = await journey.nodeOf("db");
    visitor = new Visitor(await journey.entranceOf(home));
    const [visit] = await nextVisits(1);
    expect(visit).toMatchObject({ version: "1", page: expect.stringContaining("<h1>Guestbook</h1>") });
    expect([hasDigest("sha256")(visit!), isSigned("first")(visit!)]).toEqual([true, true]);
  });

  step("a canary of the API gets its share of nginx's requests, after its migration", async () => {
    journey.editFile("api/app.py", 'VERSION = "1"', 'VERSION = "2"');
    journey.editFile("api/app.py", "(text, digest) values (%s, %s)", "(text, digest, at) values (%s, %s, now())");
    journey.editFile("api/schema.sql", /$/, "alter table entries add column if not exists at timestamptz;\n");
    journey.editBlueprint("api", () => ({
      deployment: { strategy: "canary", hold: "1s", steps: [{ percent: 50, observe: "1h" }] },
    }));
    await journey.deploy("");
    await expect.poll(async () => new Set((await nextVisits(20)).map(({ version }) => version)).size, patiently).toBe(2);
    await journey.aether("deploy promote --full");
    await untilAll(({ version }) => version === "2");
    journey.editBlueprint("api", () => ({ deployment: { strategy: "immediate" } }));
    await expect.poll(() => journey.aether("app history api"), patiently).toMatch(/api\.2 .* completed/);
  });

  step("a migration that fails stops the release, and `why` leads to it", async () => {
    journey.editFile("api/app.py", 'VERSION = "2"', 'VERSION = "3"');
    journey.editFile("api/schema.sql", /$/, "alter table nowhere add column x text;\n");
    expect(await journey.deploy("--wait", 1)).toContain('relation "nowhere" does not exist');
    // The job's last lines may reach the members just after the rollback.
    await expect
      .poll(() => journey.aether("why guestbook"), patiently)
      .toMatch(/migrate has failed.*a change of guestbook\/migrate set artifact.*relation "nowhere" does not exist/s);
    expect(visitor.visits.filter(({ version }) => version === "3")).toEqual([]);
    journey.editFile("api/app.py", 'VERSION = "3"', 'VERSION = "2"');
    journey.editFile("api/schema.sql", /.*nowhere.*\n/, "");
  });

  step("the jar is released rolling, and Redis blue-green", async () => {
    const rolling = { strategy: "rolling", batch: 50, observe: "1s", hold: "1s" };
    journey.editBlueprint("digest", () => ({ environment: { ALGORITHM: "SHA-512" }, deployment: rolling }));
    journey.editBlueprint("cache", () => ({ memory: "96MiB", deployment: { strategy: "blue-green", hold: "1s" } }));
    const from = visitor.visits.length;
    await journey.deploy();
    await untilAll(hasDigest("sha512"));
    // The new Redis counts from the start.
    expect(visitor.visits.slice(from).map(({ hits }) => hits)).toContain(1);
  });

  step("an A/B test shows the new page to who asks for it, and then to all", async () => {
    journey.editFile("site/public/index.html", "<h1>Guestbook", "<h1>Welcome");
    journey.editBlueprint("front", () => ({ deployment: { strategy: "ab", header: "x-beta=yes", hold: "1s" } }));
    await journey.deploy("");
    await expect.poll(() => visitor.get("/", { "x-beta": "yes" }), patiently).toContain("Welcome");
    expect((await nextVisits(5)).filter(({ page }) => page.includes("Welcome"))).toEqual([]);
    await journey.aether("deploy promote --full");
    await untilAll(({ page }) => page.includes("Welcome"));
    await expect.poll(() => journey.aether("app history front"), patiently).toMatch(/front\.2 .* completed/);
  });

  step("PostgreSQL is released in place, and only its own restart costs requests", async () => {
    journey.editBlueprint("db", ({ command }) => ({ command: [...(command as string[]), "-c", "max_connections=77"] }));
    await journey.deploy();
    await forgiveOutage();
    expect((await journey.operator.run("exec", "api", "--", "psql", "-Atc", "show max_connections")).stdout).toBe("77\n");
  });

  step("one search of the application's logs finds the start of each release of PostgreSQL, in order", async () => {
    const search = ["logs", "guestbook/", "--since", "1d", "--grep", "system is ready to accept", "-o", "json"];
    const found = (await journey.operator.succeed(...search)).stdout.trim().split("\n");
    const starts = found.map((line) => JSON.parse(line) as { service: string; release: number; stream: string });
    expect([...new Set(starts.map(({ service, release, stream }) => `${service} ${release} ${stream}`))]).toEqual([
      "db 1 stderr",
      "db 2 stderr",
    ]);
  });
}

function operations(): void {
  step("scaling brings a third API to the visitor, and takes it away", async () => {
    await journey.aether("scale api --instances 3");
    await expect.poll(apiSlots, patiently).toEqual(["0", "1", "2"]);
    await journey.aether("scale api --instances 2");
    await expect.poll(apiSlots, patiently).toEqual(["0", "1"]);
  });

  step("a changed secret reaches every instance", async () => {
    await journey.setSecret("key", "second");
    await untilAll(isSigned("second"));
  });

  step("a drain moves all that can move", async () => {
    const cache = await journey.nodeOf("cache");
    const awayFromHome = home === "n1" ? "n2" : "n1";
    const node = cache === home ? awayFromHome : cache;
    await journey.aether(`node drain ${node} --yes`);
    expect(await journey.nodeOf("cache")).not.toBe(node);
    await nextVisits(10);
    await journey.aether(`node undrain ${node}`);
  });

  step("PostgreSQL's volume moves to another node and back, and has its rows there", async () => {
    for (const node of [home === "n1" ? "n2" : "n1", home]) {
      const { volumes } = await journey.operator.json<{ volumes: { id: string; inUse: boolean; workload?: string }[] }>(
        "volume",
        "list",
      );
      const volume = volumes.find(({ workload, inUse }) => inUse && /^db\b/.test(workload ?? ""));
      await journey.aether(`volume migrate ${volume?.id} --to ${node} --keep-source 0s`);
      await forgiveOutage();
      expect([await journey.nodeOf("db"), await visitor.missing()]).toEqual([node, []]);
    }
  });

  step("the nightly job dumps what was written, and the dump can be fetched afterwards", async () => {
    const written = visitor.visits.at(-1)!;
    journey.editBlueprint("nightly", () => ({ schedule: "*/5 * * * * *" }));
    await journey.deploy();
    const dump = join(journey.operator.folder, "guestbook.sql");
    const fetch = async (): Promise<string> =>
      (await journey.operator.run("workload", "cp", "nightly:dumps/guestbook.sql", dump)).code === 0
        ? readFileSync(dump, "utf8")
        : "";
    await expect.poll(fetch, { ...patiently, interval: 2_000 }).toContain(written.digest);
    journey.editBlueprint("nightly", () => ({ schedule: "30 2 * * *" }));
    await journey.deploy();
  });

  step("a restore brings the earlier release back, and leaves the database alone", async () => {
    const { commit } = await journey.operator.json<BackupTaken>("backup", "trigger");
    journey.editFile("api/app.py", 'VERSION = "2"', 'VERSION = "4"');
    await journey.deploy();
    await untilAll(({ version }) => version === "4");
    await journey.aether(`backup restore ${commit} --yes`);
    await untilAll(({ version }) => version === "2");
    await expect.poll(() => journey.aether("app list"), patiently).not.toContain("deploying");
  });
}

function commits(): void {
  step("commits release the API, hold a release that failed, and take a good one back", async () => {
    // The restore has brought that release back, but not its file.
    journey.editFile("api/app.py", 'VERSION = "4"', 'VERSION = "2"');
    const repository = journey.makeRepository();
    await journey.aether(`git add ${journey.folder} --path blueprint.toml --drift correct`);
    journey.editFile("api/app.py", 'VERSION = "2"', 'VERSION = "5"');
    const good = repository.commit("Release 5");
    await journey.aether("git sync");
    await untilAll(({ version }) => version === "5");
    journey.editFile("api/schema.sql", /$/, "alter table nowhere add column x text;\n");
    const bad = repository.commit("A migration that fails");
    expect(await journey.aether("git sync", 1)).toContain("until its file changes");
    repository.git("revert", "--no-edit", bad, good);
    await journey.aether("git sync");
    await untilAll(({ version }) => version === "2");
    await journey.aether("git remove guestbook --yes");
  });
}

function machines(): void {
  const disks = new Map<string, DebianRoot>();
  const updated = (): readonly string[] => [...disks].filter(([, disk]) => disk.versionOf("base") === "2").map(([node]) => node);

  step("all machines get new packages in turn, the database's too", async () => {
    const repository = join(journey.operator.folder, "repository");
    const fleet = join(journey.operator.folder, "fleet.toml");
    buildRepository(repository, [{ name: "base", version: "2" }]);
    for (const node of ["n1", "n2", "n3"]) disks.set(node, await journey.giveDisk(node, repository));
    const system = 'system = { driver = "packages", packages = { base = "2" } }';
    writeFileSync(fleet, `[host_deployments.all]\n${system}\nactivation = "switch"\nsoak = "0s"\n`);
    await journey.aether(`apply ${fleet} --yes`);
    await journey.aether("rollout status all --watch");
    expect(updated()).toEqual(["n1", "n2", "n3"]);
  });

  step("all machines get a role from the depot in turn", async () => {
    const at = (name: string): string => join(journey.operator.folder, name);
    for (const disk of disks.values()) {
      disk.write("etc/os-release", "ID=debian\nVERSION_CODENAME=bookworm\n");
      disk.write("etc/passwd", `root:x:${process.getuid?.()}:${process.getgid?.()}::/root:/bin/sh\n`);
      disk.write("etc/group", `root:x:${process.getgid?.()}:\n`);
    }
    const motd = {
      kind: "files",
      settings: { files: [{ path: "/etc/motd" }] },
      files: { "etc/motd": "a guestbook's host" },
    } as const;
    await writeArchive(at("web.role"), signedBundle({ role: "web", components: [motd] }));
    writeFileSync(at("allowed_signers"), `release ${testKey.signer.key}\n`);
    writeFileSync(at("fleet.toml"), '[host_deployments.all]\nsystem = { driver = "bundle", role = "web" }\nsoak = "0s"\n');
    await journey.aether(`cluster signer set ${at("allowed_signers")}`);
    await journey.aether(`bundle push ${at("web.role")}`);
    await journey.aether(`apply ${at("fleet.toml")} --yes`);
    await expect
      .poll(() => [...disks.values()].map((disk) => disk.read("etc/motd")), patiently)
      .toEqual(Array(3).fill("a guestbook's host"));
    await journey.aether("rollout status all --watch");
    // The release of a later step is not signed.
    await journey.aether("cluster signer remove --yes");
  });
}

function site(): void {
  step("a signed profile forbids a restart, and the refusal names its gate", async () => {
    const signers = join(journey.operator.folder, "allowed_signers");
    const profile = join(journey.operator.folder, "shop.toml");
    const text = 'name = "shop"\nversion = 1\n[operations]\nrestart = "disabled"\n';
    writeFileSync(signers, `release ${testKey.signer.key}\n`);
    writeFileSync(profile, text);
    writeFileSync(`${profile}.sig`, testKey.sign("aether-profile", text));
    await journey.aether(`cluster signer set ${signers}`);
    await journey.aether(`site profile adopt ${profile} --yes`);
    // The profile stays in force, and the later steps show that it holds back nothing that the cluster does by itself.
    await journey.aether("cluster signer remove --yes");
    expect(await journey.aether("workload restart db", 4)).toContain("gate disabled: the site's profile shop forbids");
  });
}

function failures(): void {
  step("the leader dies", async () => {
    const leader = await journey.leader();
    await journey.operator.killMember(leader);
    await journey.aether("setting set motto still-here");
    await nextVisits(10);
    await journey.aether("cluster start");
  });

  step("a node dies, and the application serves again without it", async () => {
    const nodes = [await journey.nodeOf("api"), await journey.nodeOf("cache"), "n1", "n2"];
    const node = nodes.find((one) => one !== home)!;
    await journey.operator.killNode(node);
    await forgiveOutage();
    await expect.poll(apiSlots, patiently).toEqual(["0", "1"]);
    await forgiveOutage();
    await journey.aether("cluster start");
  });

  step("two members die, and then the third; a killed instance and a killed proxy come back meanwhile", async () => {
    const [first = "", second = "", third = ""] = ["n1", "n2", "n3"].toSorted((a, b) => Number(a === home) - Number(b === home));
    const other = new Visitor(await journey.entranceOf(first));
    await Promise.all([first, second].map((name) => journey.operator.killMember(name)));
    await sleep(outageMs / 2);
    await nextVisits(10);
    await journey.operator.killMember(third);
    await sleep(outageMs / 2);
    await other.leave();
    expect([...visitor.lost, ...other.lost]).toEqual([]);
    // Their open requests die with them.
    journey.killProxy(home);
    journey.killInstances("api");
    await forgiveOutage();
    await expect.poll(apiSlots, patiently).toEqual(["0", "1"]);
    await untilAll(isSigned("second"));
    await forgiveOutage();
  });

  step("on day 7 without members the same holds, with every agent's certificate expired", async () => {
    const clock = new ShiftedClock(journey.operator);
    clock.set("+7d");
    for (const node of ["n1", "n2", "n3"]) await clock.restart("agent-instances", node);
    await nextVisits(30);
    expect(visitor.lost).toEqual([]);
    journey.killProxy(home);
    journey.killInstances("api");
    await forgiveOutage();
    await expect.poll(apiSlots, patiently).toEqual(["0", "1"]);
    await untilAll(isSigned("second"));
    await forgiveOutage();
    // The members come back with the real date.
    clock.set("+0");
    await journey.aether("cluster start");
  });

  step("the audit sink has all of this, unbroken and signed", async () => {
    const { index } = await journey.operator.json<{ index: number }>("workload", "list");
    const ca = join(journey.operator.home, "clusters", journey.operator.cluster, "pki", "ca.pem");
    const verify = () =>
      journey.operator.run(...`cluster audit verify ${auditCopy()} --ca ${ca} --from-index 1 --to-index ${index}`.split(" "));
    await expect.poll(verify, { ...patiently, interval: 5_000 }).toMatchObject({ code: 0 });
  });

  step("the members are upgraded one after another, and then their agents", async () => {
    const { file } = await makeTestBundle(journey.operator.folder, "99.0.0");
    // Six trials in a row take two minutes on two cores, and twice that on a slower machine.
    journey.operator.runMs = 400_000;
    await journey.aether(`cluster upgrade --yes --to ${file}`);
    await nextVisits(10);
  });
}

describe.skipIf(!canRunGuestbook)("the guestbook's journey", () => {
  beforeAll(() => (journey = new Journey()).begin().then(() => journey.moveEntrances()), 240_000);
  afterAll(async () => {
    await visitor?.leave();
    await journey.operator.dispose();
  });
  releases();
  operations();
  commits();
  machines();
  site();
  failures();
});
