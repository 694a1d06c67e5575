/** An operator who has read no runbook, and types only the first remedy that `aether health` prints. */
import { setTimeout as sleep } from "node:timers/promises";
import { argumentsOf } from "@aether/core/internal/kernel/remedy";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import type { Operator } from "../../testing/operator.ts";
import type { ClusterView } from "../../base/members/members.ts";

export interface VisitedCluster {
  readonly operator: Operator;
  visit(url: string): Promise<string>;
}

/** A cluster of three members. The application `notes` has the row "/order", and a backup of it. */
export interface Site extends VisitedCluster {
  /** Takes the member down in a way that needs no new machine. */
  interrupt(node: string): Promise<void>;
  /** Destroys the node's machine with its disk. */
  destroy(node: string): Promise<void>;
  /** Runs a line of shell on the node's machine. */
  shell(node: string, line: string): Promise<string>;
}

const pollMs = 2_000;
/** For so long a remedy may still be printed after it was followed. Then it counts as a circle. */
const patienceMs = 90_000;
export const patiently = { timeout: patienceMs, interval: pollMs };

export function itLeadsHome(siteOf: () => Site): void {
  const nodeWithData = async () => (await siteOf().operator.json<VolumeShown>("volume", "show", "notes/web.0.data")).node;
  const printed = async (...words: string[]) => (await siteOf().operator.run(...words)).stdout;
  const nodeBeside = (node: string): string => (node === "n3" ? "n2" : "n3");

  it("from a member that is down", async () => {
    await siteOf().interrupt(nodeBeside(await nodeWithData()));
    expect(await followFirstRemedies(siteOf())).toMatch(/^aether (cluster start|node power n\d on)$/);
  });

  it("from the death of the machine that has the data", async () => {
    const node = await nodeWithData();
    await siteOf().destroy(node);
    // The operator begins when the alert arrives.
    await expect.poll(() => printed("health"), patiently).toContain("the only copy");
    expect(await followFirstRemedies(siteOf())).toMatch(new RegExp(`^aether node recover ${node}`));
    await expect.poll(() => printed("cluster", "status"), patiently).toContain("3 of 3 voters answer");
  });

  it("from the loss of the quorum and of the data", async () => {
    const node = await nodeWithData();
    for (const lost of [node, nodeBeside(node)]) await siteOf().destroy(lost);
    expect(await followFirstRemedies(siteOf())).toMatch(/^aether cluster recover/);
  });

  it("from a wrong change that has closed every entrance", async () => {
    const { operator } = siteOf();
    const { entrances } = await operator.json<{ entrances: { node: string }[] }>("ingress", "list");
    for (const { node } of entrances) await operator.succeed("ingress", "close", node, "--detach");
    expect(await followFirstRemedies(siteOf())).toMatch(/^aether ingress open/);
  });
}

/** It needs all three members, so it comes before {@link itLeadsHome}. */
export function itRepairsBackups(siteOf: () => Site): void {
  it.each(["follower", "leader"])("from damaged backups on a %s, with their history", (role) => repairBackups(siteOf(), role));
}

async function repairBackups(site: Site, role: string): Promise<void> {
  const { operator } = site;
  const { members } = await operator.json<ClusterView>("cluster", "status");
  const { name, address } = members.find((member) => member.role === role) ?? expect.unreachable(role);
  const there = ["--endpoint", String(address)];
  const { commit } = await operator.json<{ commit: string }>("backup", "create", ...there);
  const { path } = (await operator.json<{ repository: { path: string } }>("backup", "list", ...there)).repository;
  await site.shell(name, `truncate --size=-1 ${path}/objects/pack/*.pack`);
  // Without a reader, the member would notice it within a day.
  await operator.run("backup", "verify", ...there);
  const health = async () => (await operator.run("health")).stdout;
  await expect.poll(health, patiently).toContain(`member ${name} in ${path} are damaged`);
  expect.soft((await operator.run("backup", "list")).stderr).toContain("damaged");
  const remedy = /rename that folder.*/.exec(await health())?.[0] ?? "";
  await site.shell(name, `mv ${path} ${path}.damaged-${role}`);
  await followHint(operator, remedy);
  await expect.poll(() => site.shell(name, `ls ${path}/objects/pack`), patiently).toContain(".idx");
  await expect.poll(health, patiently).not.toContain("damaged");
  await operator.succeed("backup", "verify", commit, ...there);
  expect(await isServed(site)).toBe(true);
}

/** Until a visitor gets the data and no remedy is left. Returns the commands, one on each line. `file` fills in a remedy's FILE. */
export async function followFirstRemedies(site: VisitedCluster, file = site.operator.file): Promise<string> {
  const followed: string[] = [];
  let previous: string | undefined;
  for (let lastStepAt = performance.now(); ; await sleep(pollMs)) {
    const { stdout: health } = await site.operator.run("health");
    const remedy = findFirstRemedy(health);
    if (remedy === undefined && followed.length > 0 && (await isServed(site))) return followed.join("\n");
    expect(performance.now() - lastStepAt, `no way on after [${followed.join("; ")}]:\n${health}`).toBeLessThan(patienceMs);
    // A person needs a moment to read, so what is printed only once is not typed.
    const isSteady = remedy === previous;
    previous = remedy;
    if (remedy === undefined || !isSteady || followed.includes(remedy)) continue;

    expect(remedy).not.toMatch(/--confirm-volume|--force|--empty| remove /);
    const words = argumentsOf(remedy).map((word) => (word === "FILE" ? file : word));
    const { code, stdout, stderr } = await site.operator.run(...words.slice(1), "--yes");
    const transcript = `${health}\n$ ${remedy}\n${stderr}${stdout}`;
    expect(code, transcript).toBe(exit.done);
    followed.push(remedy);
    lastStepAt = performance.now();
  }
}

/** A command that only shows something changes nothing, as for the load of the computer that runs this test. */
export function findFirstRemedy(health: string): string | undefined {
  const findings = health.split(/^(?=\S)/m);
  const firstRemedies = findings.flatMap((finding) => /^ +.*: aether .*$/m.exec(finding)?.[0] ?? []);
  return firstRemedies.find((line) => !/ to see |aether \w+ (?:list|status)$/.test(line))?.replace(/^.*: (?=aether )/, "");
}

/** Types the first command that ends a line of this hint, and returns it. */
export async function followHint(operator: Operator, hint: string): Promise<string> {
  const command = /: (aether .*)$/m.exec(hint)?.[1] ?? expect.unreachable(hint);
  await operator.succeed(...argumentsOf(command).slice(1), "--yes");
  return command;
}

export async function isServed(site: VisitedCluster): Promise<boolean> {
  const urls = (await site.operator.run("ingress", "list")).stdout.match(/http:\S+/g) ?? [];
  const answers = await Promise.all(urls.map((url) => site.visit(url).catch(() => "")));
  return answers.includes("rows: /order");
}
