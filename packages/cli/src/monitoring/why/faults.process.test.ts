/** Plants faults on a real cluster, side by side, and asks `aether why` once for each (docs/internals/monitoring.md). */
import { randomInt } from "node:crypto";
import { join } from "node:path";
import type { Changes } from "@aether/core/internal/monitoring/changes/shapes";
import type { Why } from "@aether/core/internal/monitoring/why/shapes";
import {
  buildRepository,
  DebianRoot,
  hasApt,
} from "@aether/node/internal/agent/maintenance/rollout/packages/testing/debian-root";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { restartDaemon } from "../../testing/restart-daemon.ts";
import { definitionFaults, nodeFaults, outsideFault, releaseFaults, secretFaults, sourceFaults } from "./testing/faults.ts";
import { sources, workload, type Fault } from "./testing/faults.ts";
import { chainIn, plantAndAsk, runFirstFiles } from "./testing/planting.ts";
import { Scene, victims } from "./testing/scene.ts";

const scene = new Scene();
const { operator } = scene;
const answers = new Map<string, string>();
let faults: readonly Fault[] = [];
let plantedAt = "";

/** The agent goes on in a mount namespace of its own, with its data in a small file system. */
const onSmallDisk = (data: string): readonly string[] => [
  ...["unshare", "--mount", "sh", "-ec"],
  `cp -a ${data} ${data}.copy; mount -t tmpfs -o size=160m,mode=755 tmpfs ${data}; cp -a ${data}.copy/. ${data}; exec "$@"`,
  "sh",
];

async function formCluster(): Promise<void> {
  expectExit(await operator.bootstrap(), exit.done);
  await scene.aether(`cluster scale --agents ${victims.length}`);
  const packages = join(scene.folder, "packages");
  buildRepository(packages, [{ name: "app", version: "1" }]);
  const host = { AETHER_ROOT: new DebianRoot(join(scene.folder, "host"), packages).path, AETHER_REBOOT: "/bin/false" };
  await restartDaemon(operator, "agent-instances", scene.nodeOf("updated"), host);
  await restartDaemon(operator, "agent-instances", scene.nodeOf("full"), {}, undefined, onSmallDisk(scene.dataOf("full")));
  await scene.apply("../pools", victims.map((name) => `[pools.${name}]\n`).join(""));
  const lines = [
    ...victims.map((name) => `node label ${scene.nodeOf(name)} --pool ${name}${name === "small" ? " --max-memory 300MiB" : ""}`),
    "pool set small --preemption on",
    "node label n1 tier=gold",
    "tenant set acme --memory 1GiB",
    // On an address of its own, no other test's cluster answers.
    `ingress open n1 --address 127.${randomInt(1, 255)}.${randomInt(1, 255)}.1 --detach`,
  ];
  await sideBySide(lines, scene.aether, 4);
}

async function runEverything(): Promise<void> {
  const secrets = {
    "token/value": "first-value",
    "shop/password": "first-value",
    "expiring/certificate": scene.makeCertificate("expiring.example.com", 86_400_000),
    "mixed/certificate": scene.makeCertificate("mixed.example.com", 86_400_000),
  };
  await sideBySide(Object.entries(secrets), ([path, value]) => scene.setSecret(path, value), 4);
  for (const name of sources) scene.repository(name).commit("Begin", { "app.toml": workload(`of-${name}`) });
  await sideBySide(sources, (name) => scene.aether(`git add ${scene.repository(name).folder} --name ${name} --interval 3s`), 3);
  await runFirstFiles(scene, faults);
}

describe.skipIf(!hasApt || process.getuid?.() !== 0)("aether why", { timeout: 300_000 }, () => {
  beforeAll(async () => {
    await formCluster();
    const groups = [nodeFaults, releaseFaults, secretFaults, sourceFaults, definitionFaults];
    faults = [...groups.flatMap((group) => group(scene)), outsideFault(scene)];
    await runEverything();
    plantedAt = new Date().toISOString();
  }, 400_000);
  afterAll(() => operator.dispose());

  it("finds nothing wrong before the faults", async () => {
    expect(await scene.aether("why shop")).toMatch(/^nothing is known to be wrong with shop\n/);
  });

  it("names the planted cause in its first answer", async () => {
    const results = await plantAndAsk(scene, faults);
    for (const { ask, answer } of results) answers.set(ask, answer);
    const planted = results.slice(0, -1);
    const named = planted.filter(({ isHit }) => isHit).length;
    process.stderr.write(`\nthe first answer named ${named} of ${planted.length} planted causes\n`);
    expect(planted.length).toBeGreaterThanOrEqual(25);
    expect(named).toBeGreaterThanOrEqual(planted.length - 3);
  });

  it("says that a cause outside the log is unknown, and shows no secret", () => {
    expect(chainIn(answers.get("fragile") ?? "")).toMatch(/keeps crashing.*\n {2}the cause is unknown[^\n]*$/);
    expect([...answers.values()].join()).not.toMatch(/first-value|second-value|PRIVATE KEY/);
  });

  it("shows the same chain for an alert", async () => {
    const shown = await scene.aether("alert show operation-stopped");
    process.stderr.write(shown);
    expect(shown).toMatch(/app is sick.*because the host update of hosts.*next: write the earlier versions into hosts/s);
  });

  it("shows a tenant's people their own things, and nothing else", async () => {
    const file = join(scene.folder, "dev.pem");
    await scene.aether(`operator add dev --tenant acme --role viewer --file ${file}`);
    const asTenant = (...words: readonly string[]) => operator.begin(words, { AETHER_HOME: join(scene.folder, "tenant") }).ended;
    expectExit(await asTenant("context", "import", file), exit.done);
    const why = JSON.parse((await asTenant("why", "rented", "-o", "json")).stdout) as Why;
    expect(why).toMatchObject({ subject: "workload/rented", cause: "fault", undo: null, next: "ask an operator of the cluster" });
    for (const thing of ["shop", "n1", "shop.example.com", "node-lost"]) expectExit(await asTenant("why", thing), exit.notFound);
    expectExit(await asTenant("diff", "--from", "1h"), exit.rejected);
  });

  it("lists with diff what has changed since, in all domains", async () => {
    const ended = await operator.run("diff", "--from", plantedAt);
    process.stderr.write(ended.stdout);
    expectExit(ended, exit.differs);
    expect(ended.stdout).toMatch(/^~ workload huge {2}\(by admin, .*\n {4}memory: "64MiB" -> "4TiB"/m);
    expect(ended.stdout).toMatch(/^~ workload of-fleet {2}\(by git:fleet, commit \w{7}, /m);
    expect(ended.stdout).not.toMatch(/first-value|second-value/);
    const { changes } = await operator.json<Changes>("diff", "--from", plantedAt);
    const nouns = ["agent", "secret", "app-service", "tenant", "operation", "alert", "host-deployment", "git-source"];
    expect(changes.map(({ noun }) => noun)).toEqual(expect.arrayContaining(nouns));
    expectExit(await operator.run("diff", "--from", plantedAt, "--to", plantedAt), exit.done);
  });

  it("prints commands that do undo the changes", async () => {
    for (const thing of ["typo", "token", "labelled"]) {
      const undo = /^undo: aether (.*)$/m.exec(answers.get(thing) ?? "")?.[1];
      await scene.aether(`${undo} --yes`);
      await scene.until(`/v1/workloads/${thing}`, /"name":"\w+","state":"running"/, 40_000);
    }
    expect(await scene.aether("why typo")).toMatch(/^nothing is known to be wrong with typo\nin the last hour:\n/);
  });
});
