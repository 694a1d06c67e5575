/** Small Compose projects under `docker compose up`, and under Aether with each engine. See docs/evidence.md#compose. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { dnsProxyFlag } from "@aether/node/internal/agent/delivery/dns/proxy/table";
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

/** The later tests use these projects. */
const isResolving = ({ name }: { readonly name: string }): boolean => name === "proxy" || name === "own-resolver";
const projects = readProjects().filter((project) => isResolving(project) || (chosen?.includes(project.name) ?? true));

const agentPid = "$(systemctl show --property MainPID --value aetherd-agent | grep -vx 0)";
const outages = {
  hangs: { begin: `kill -s STOP ${agentPid}`, end: `kill -s CONT ${agentPid}` },
  "is stopped": { begin: "systemctl stop aetherd-agent", end: "systemctl start aetherd-agent" },
};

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

  beforeAll(async () => {
    machine = await ProbeMachine.open(engine);
    runner = await formCluster(machine, engine);
  }, 900_000);
  afterAll(() => machine.rented.close());

  it("a program sees what it sees under Compose, or the difference is a known one", inTurn, async () => {
    await machine.start(runner, projects.filter(machine.canRun));
    const faults = [...machine.failures, ...(await untilNone(() => listUnexplained(machine, runner)))];
    process.stderr.write(`${machine.printed.size} projects with ${machine.version}${faults.join("\n")}\n`);
    expect(faults.length, "the faults that are printed above").toBe(0);
  });

  for (const [state, { begin, end }] of Object.entries(outages))
    it(`services and outside names resolve while the agent ${state}`, inTurn, async () => {
      const ask = () => machine.ask(runner, projects.filter(isResolving));
      const earlier = await ask();
      await machine.run(begin);
      const later = await ask();
      await machine.run(end);
      for (const probe of ["proxy_proxy", "own-resolver_app"]) {
        const { answered, ...before } = earlier[probe] ?? {};
        expect(later[probe]?.["answered"]).not.toBe(answered);
        expect(later[probe]).toMatchObject({ ...before, "resolve outside.test": "1" });
      }
      expect(later["proxy_proxy"]).toMatchObject({ "resolve app": "1" });
    });

  it(`the engine's firewall rules ${outcome}`, inTurn, () => expectRules(machine));
}

async function expectRulesAfterFlush(machine: ProbeMachine): Promise<void> {
  const listRules = () => machine.run("iptables-save | grep -iE 'docker|br-' | sort");
  // The agent has just started, and its trial's container has a rule for a moment.
  const before = (await listRules()).replaceAll(/^.*\/32 .*\n/gm, "");
  // The port of this container, which is not Aether's, must not come back.
  await machine.run("docker run --detach --publish 8098:8000 probe");
  await eventually(
    async () =>
      void (await machine.run("grep -q 'dport 8098' $(find /var/lib/aether* -maxdepth 3 -name docker-rules.json) /dev/null")),
  );
  for (const flush of ["nft flush ruleset", "iptables -F; iptables -t nat -F", "iptables -F", "iptables -t nat -F"]) {
    await machine.run(flush);
    await eventually(async () => expect(await listRules()).toBe(before), 60_000);
  }
  expect(await machine.run("docker run --rm --publish 8099:80 --entrypoint wget probe -q -O - 192.0.2.1:8000")).toBe("outside");
}

async function expectNoRulesAfterDestroy(machine: ProbeMachine): Promise<void> {
  expect(await machine.run("nft list chains")).toMatch(/netavark/i);
  expect(await machine.run("ps -e -o args")).toContain(dnsProxyFlag);
  await machine.rented.aether("cluster destroy --yes --volumes");
  expect(await machine.run("podman ps --all; nft list chains | grep -i netavark || true")).not.toMatch(/netavark|aether/i);
  expect(await machine.run("ps -e -o args")).not.toContain(dnsProxyFlag);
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
