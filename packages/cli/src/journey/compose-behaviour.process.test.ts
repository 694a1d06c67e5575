/** Small Compose projects under `docker compose up`, and under Aether with each engine. See docs/evidence/compose.md. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { hasRegistry } from "@aether/node/internal/testing/image-registry";
import { hasOracle } from "../delivery/compose/testing/oracle.ts";
import { isExplained } from "./testing/probe/known-differences.ts";
import { ProbeMachine, untilNone, type Runner } from "./testing/probe/machine.ts";
import { readProjects } from "./testing/probe/projects.ts";
import { compareReports, formatDifferences, listUnmet, projectOf, type Reports } from "./testing/probe/reports.ts";
import { formCluster } from "./testing/probe/under-aether.ts";
import { recordUnderCompose } from "./testing/probe/under-compose.ts";
import { eventually, type Engine } from "./testing/rented/compose-cluster.ts";

const obstacle = labObstacle() ?? (hasRegistry() && hasOracle ? null : "it needs docker-registry and docker-compose");
const chosen = process.env["AETHER_TEST_PROJECTS"]?.split(",");
const inTurn = { concurrent: false, timeout: 900_000 };

/** The later tests use the project `proxy`. */
const projects = readProjects().filter(({ name }) => name === "proxy" || (chosen?.includes(name) ?? true));
const proxy = projects.filter(({ name }) => name === "proxy");

let underCompose: Reports = {};

async function listUnexplained(machine: ProbeMachine, runner: Runner): Promise<readonly string[]> {
  const started = projects.filter(({ name }) => machine.printed.has(name));
  const reports = await machine.ask(runner, started);
  const compared = new Set(Object.keys(underCompose).map(projectOf));
  return formatDifferences(
    started.flatMap((project) => {
      const differences = compared.has(project.name) ? compareReports(project, underCompose, reports) : [];
      const printed = machine.printed.get(project.name) ?? "";
      return [...listUnmet(project, reports), ...differences.filter((difference) => !isExplained(difference, printed))];
    }),
  );
}

function testEngine(engine: Engine, outcome: string, expectRules: (machine: ProbeMachine) => Promise<void>): void {
  let machine: ProbeMachine;
  let runner: Runner;
  const askProxy = async () => (await machine.ask(runner, proxy))["proxy_proxy"];

  beforeAll(async () => {
    machine = await ProbeMachine.open(engine);
    runner = await formCluster(machine, engine);
  }, 900_000);
  afterAll(() => machine.rented.close());

  it("a program sees what it sees under Compose, or the deployment has named the difference", inTurn, async () => {
    await machine.start(runner, projects.filter(machine.canRun));
    const faults = [...machine.failures, ...(await untilNone(() => listUnexplained(machine, runner)))];
    process.stderr.write(`${machine.printed.size} projects with ${machine.version}${faults.join("\n")}\n`);
    expect(faults.length, "the faults that are printed above").toBe(0);
  });

  it("services and outside names resolve while the agent is down", inTurn, async () => {
    await machine.run("systemctl stop aetherd-agent");
    const withoutAgent = await askProxy();
    await machine.run("systemctl start aetherd-agent");
    // Only the agent's DNS server knows the service. A program's C library finds it in /etc/hosts.
    expect(withoutAgent).toMatchObject({
      "reach app:8000": "proxy_app",
      "reach outside.test:8000": "outside",
      "resolve app": "0",
    });
    await eventually(async () => expect(await askProxy()).toMatchObject({ "resolve app": "1" }));
  });

  it(`the engine's firewall rules ${outcome}`, inTurn, () => expectRules(machine));
}

async function expectRulesAfterFlush(machine: ProbeMachine): Promise<void> {
  const listRules = () => machine.run("iptables-save | grep -iE 'docker|br-' | sort");
  const before = await listRules();
  for (const flush of ["nft flush ruleset", "iptables -F; iptables -t nat -F"]) {
    await machine.run(flush);
    await eventually(async () => expect(await listRules()).toBe(before), 60_000);
  }
  expect(await machine.run("docker run --rm --publish 8099:80 --entrypoint wget probe -q -O - 192.0.2.1:8000")).toBe("outside");
}

async function expectNoRulesAfterDestroy(machine: ProbeMachine): Promise<void> {
  expect(await machine.run("nft list chains")).toMatch(/netavark/i);
  await machine.rented.aether("cluster destroy --yes");
  expect(await machine.run("podman ps --all; nft list chains | grep -i netavark || true")).not.toMatch(/netavark|aether/i);
}

describe.skipIf(obstacle !== null)(`Compose projects${obstacle === null ? "" : ` (skipped: ${obstacle})`}`, () => {
  beforeAll(async () => {
    underCompose = await recordUnderCompose(projects);
  }, 900_000);

  describe("under podman", { concurrent: true }, () => {
    testEngine("podman", "go with a destroyed cluster", expectNoRulesAfterDestroy);
  });
  describe("under Docker", { concurrent: true }, () => {
    testEngine("docker", "come back after a flush", expectRulesAfterFlush);
  });
});
