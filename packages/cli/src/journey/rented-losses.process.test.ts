/**
 * Three rented servers with PostgreSQL go through the production checklist, and lose the laptop, a server, and then everything. The steps
 * build on each other.
 */
import { rmSync } from "node:fs";
import { dirname } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../base/terminal/failure.ts";
import { followChecklist, recoveryFileOf } from "./testing/checklist.ts";
import { buildNotesProject } from "./testing/notes-project.ts";
import { openOffSite } from "./testing/rented/off-site.ts";
import { readFirewallScript, rentedObstacle, RentedServers } from "./testing/rented/servers.ts";
import { NotesVisitor } from "./testing/rented/visitor.ts";
import { patiently } from "./testing/way-home.ts";

/** They have the addresses 192.0.2.11 to 17. */
const hosts = ["alpha", "beta", "gamma", "delta", "epsilon", "zeta", "eta"];
let rented: RentedServers;
let visitor: NotesVisitor;

const loseLaptop = (): void => rmSync(rented.operator.home, { recursive: true });
const readHealth = async (): Promise<string> => Object.values(await rented.operator.run("health")).join("\n");

async function writeNotes(entrance: string): Promise<void> {
  visitor.begin([entrance]);
  try {
    await visitor.untilServed();
  } finally {
    await visitor.leave();
  }
}

async function deployOnFirstDay(): Promise<void> {
  rented = await RentedServers.rentBare(hosts.map((name) => ({ name, engine: name === "beta" ? "docker" : "podman" })));
  const { lab, operator, composeFile } = rented;
  visitor = await NotesVisitor.arrive(lab);
  await Promise.all([buildNotesProject(dirname(composeFile)), ...hosts.map((name) => lab.on(name, readFirewallScript(true)))]);
  // The key of a certificate is a secret that a controller writes, and the drills must bear that.
  rented.editCompose("{ host: notes.example.com }", "{ host: notes.example.com, tls: cluster, redirect_https: false }");
  await rented.typeFromReadme("cluster init", operator.file);
  await rented.typeFromReadme("cluster bootstrap", operator.file);
  await rented.aether("node label n1 database=yes");
  await rented.typeFromReadme("deploy", composeFile);
  await rented.aether("node label n3 database=yes");
  await writeNotes("192.0.2.12");
}

async function killAt(line: string, moment: string): Promise<void> {
  const running = rented.operator.begin(line.split(" "));
  await running.sees(moment);
  running.process.kill("SIGKILL");
  await running.ended;
}

describe.skipIf(rentedObstacle() !== null)("rented servers", { timeout: 900_000 }, () => {
  beforeAll(deployOnFirstDay, 900_000);
  afterAll(() => rented.close(), 120_000);

  it("lack nothing of the checklist after its five commands", async () => {
    expect(await readHealth()).toContain("production.md");
    expect(await followChecklist(rented.operator, await openOffSite(rented))).toMatch(
      /ok: .* and 1 volume .*; the cluster has noted/,
    );
    expect(await readHealth()).not.toContain("production.md");
  });

  it("are managed from a new laptop", async () => {
    loseLaptop();
    await rented.aether(`cluster attach --recovery-file ${recoveryFileOf(rented.operator)}`);
    expect(await rented.aether("cluster host list")).toMatch(/n1 +active.*n2 +active.*n3 +active/s);
  });

  it("serve again after one command, which also replaces the database's dead server", async () => {
    await rented.lab.powerOff("alpha");
    await expect
      .poll(readHealth, patiently)
      .toMatch(/notes\/db needs it.*aether node recover n1\s+it costs its database's last minute/s);
    const printed = await rented.aether("node recover n1 --host admin@192.0.2.14 --yes");
    expect(printed).toContain("1 of 1 volumes of n1 are back, and all serves");
    expect(printed).not.toContain("aether node show");
    for (const entrance of ["192.0.2.12", "192.0.2.14"]) {
      visitor.entrances = [entrance];
      expect(await visitor.missing()).toEqual([]);
    }
    // The new member has the remote's token, which the new laptop never had.
    await rented.aether("backup push --endpoint 192.0.2.14:7400");
  });

  it("are rebuilt on three new hosts from the recovery file alone, although the command is killed twice", async () => {
    await writeNotes("192.0.2.12");
    await rented.aether("app backup create notes");
    await Promise.all(hosts.slice(0, 4).map((name) => rented.lab.powerOff(name)));
    expect(await readHealth()).toContain("aether cluster start");
    const failure = await rented.aether("cluster start", exit.notReady);
    const hinted = /: aether (.*)$/m.exec(failure)?.[1] ?? expect.unreachable(failure);
    const withHosts = (flags: string) => hinted.replace("--host HOST", flags).replace("FILE", recoveryFileOf(rented.operator));
    loseLaptop();
    expect.soft((await rented.operator.run(...withHosts("--yes").split(" "))).stderr).toContain("for new ones, add --host");

    const rebuild = withHosts("--host admin@192.0.2.15 --host admin@192.0.2.16 --host admin@192.0.2.17 --yes");
    await killAt(rebuild, "start nodes");
    await killAt(rebuild, ": from backup");
    const printed = await rented.aether(rebuild);
    expect.soft(printed).toContain("and all serves");
    expect.soft(printed).not.toContain("backup push");
    visitor.entrances = ["192.0.2.15"];
    expect(await visitor.missing()).toEqual([]);
  });

  it("go on with their backups, which the same recovery file opens", async () => {
    await rented.aether("backup create");
    await rented.aether("backup push");
    const drill = `backup drill --recovery-file ${recoveryFileOf(rented.operator)}`;
    expect(await rented.aether(drill)).toMatch(/ok: .* and 1 volume .*; the cluster has noted/);
  });
});
