/** The commands against the real rules and routes, with modelled hosts. An operation runs to its end when it is read. */
import { Readable } from "node:stream";
import { pathPattern } from "@aether/core/internal/kernel/route";
import { operationStopped } from "@aether/core/internal/maintenance/operation/conditions";
import { operations } from "@aether/core/internal/maintenance/operation/state";
import { showPlan, type RolloutPlanAnswer } from "@aether/core/internal/maintenance/rollout/show";
import { digestOf, image, RolloutBench } from "@aether/core/internal/maintenance/rollout/testing/rollout-bench";
import { hostDeployments } from "@aether/core/internal/metal/objects/state";
import { registry } from "@aether/core/internal/registry";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { expect, it } from "vitest";
import type { Api, CallOptions } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { Failure, refused } from "../../base/terminal/failure.ts";
import { parseCommandLine } from "../../base/terminal/parse.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { commands, groups } from "../../commands.ts";
import { changeOperation } from "../operation/change.ts";
import { printHistory } from "./history.ts";
import { warnOfImages } from "./image-fault.ts";
import { changePin } from "./pin.ts";
import { printPlan } from "./plan.ts";
import { rollBack } from "./rollback.ts";
import { startRollout } from "./start.ts";
import { printStatus } from "./status.ts";
import { formatPlan } from "./text.ts";

let bench: RolloutBench;
const routes = registry.nouns.flatMap((noun) => noun.routes ?? []).flatMap((group) => Object.values(group.routes));

async function call(method: string, target: string, { body }: CallOptions = {}): Promise<unknown> {
  if (method === "GET" && target.startsWith("/v1/operations/") && bench.show(bench.operation).state !== "unapproved")
    bench.settle();
  const url = new URL(target, "https://cluster.invalid");
  const route = routes.find((one) => one.method === method && pathPattern(one.path).test(url.pathname));
  const values =
    pathPattern(route?.path ?? "")
      .exec(url.pathname)
      ?.slice(1) ?? [];
  const params = Object.fromEntries(Object.keys(route?.params ?? {}).map((name, at) => [name, values[at]]));
  const query = Object.fromEntries([...url.searchParams].map(([key, value]) => [key, key === "limit" ? Number(value) : value]));
  const request = {
    params,
    query,
    payload: JSON.parse(JSON.stringify(body ?? {})) as unknown,
    caller: operator,
    now: bench.now,
  } as never;
  const asked = (route?.read ?? route?.command)?.(bench.world, request) as object;
  const answer = route?.command === undefined ? asked : bench.try(asked as never);
  if ("rejected" in answer) throw refused(answer as never);
  return JSON.parse(JSON.stringify(answer));
}

/** The member has the bytes of only this version, and they are no system. */
const noise = 3;
const bytes: Api["bytes"] = async (path) => {
  if (!decodeURIComponent(path).includes(digestOf(noise))) throw new Error("this member has no copy");
  return Readable.from([Buffer.alloc(4_096, "noise")]);
};

type Verb = (api: Api, call: Invocation, shell: Shell) => Promise<void>;

const verbs: Readonly<Record<string, Verb>> = {
  plan: printPlan,
  start: startRollout,
  status: printStatus,
  history: printHistory,
  rollback: rollBack,
  pin: changePin,
  unpin: changePin,
  approve: changeOperation,
  resume: changeOperation,
};

async function aether(line: string, code = 0): Promise<string> {
  let printed = "";
  const print = (text: string) => void (printed += text);
  const paint = (_color: string, text: string) => text;
  const shell = {
    out: print,
    err: print,
    paint,
    paintErr: paint,
    drained: async () => {},
    columns: 160,
    inIsTerminal: false,
    env: {},
    home: "/nonexistent",
  };
  const parsed = parseCommandLine(line.split(" "), commands, groups);
  if (parsed.kind === "help") throw new Error(`${line} is no command`);
  const ended = await verbs[parsed.call.command.path[1] ?? ""]?.(
    { call, bytes } as Api,
    parsed.call,
    shell as unknown as Shell,
  ).then(
    () => 0,
    (error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      print(`error: ${error.message}\n`);
      return error.code;
    },
  );
  expect(ended, printed).toBe(code);
  return printed;
}

/** Its nodes run debian:1. */
function deployed(...names: string[]): void {
  bench = new RolloutBench(...names);
  bench.deploy(image(1), 'soak = "0s"');
  bench.settle();
}

it("a plan names the instances that will be down, one line for each workload", () => {
  deployed("a1", "a2");
  bench.deploy(image(2), "approval = true");
  const plan = showPlan(bench.world, "workers", {}) as RolloutPlanAnswer;
  const waves = plan.waves.map((wave, at) =>
    wave.map((one) => ({ ...one, down: [`logs.${one.node}`, ...(at === 1 ? ["db.0"] : [])] })),
  );
  expect(formatPlan({ ...plan, waves }, false, 160)).toContain("is drained:\n  logs.a1 on a1, logs.a2 on a2\n  db.0 on a2\n");
});

it("a failed trial ends --watch with 1 and its evidence, and a rollback takes the confirmed node back", async () => {
  deployed("a1", "a2", "a3");
  bench.host("a2").faults.set(digestOf(2), "panics");
  bench.deploy(image(2), 'soak = "0s"');
  bench.rounds(3);
  expect(await aether("rollout status --watch", 1)).toMatch(/a2, journal:\n {2}sha256:2+ has failed\n.*1 of 3 nodes done/);
  const status = await aether("rollout status");
  expect(status).toMatch(/^workers: debian:2; 1 of 3 nodes current\nnothing starts by itself/);
  expect(status).toMatch(/^a2 .* 1 failed trial$[^]*next: aether operation resume \w+ --retry\n\na2, journal/m);
  expect(JSON.parse(await aether("rollout status workers -o json"))).toMatchObject({
    rollout: { state: "rolled-back" },
    failures: [{ node: "a2", evidence: [{ title: "journal" }] }],
  });

  expect(await aether("rollout rollback", 4)).toMatch(/^workers back from debian:2: 1 node to change[^]*no terminal/);
  expect(await aether("rollout rollback --yes")).toContain("is completed: 1 of 1 node done");
  expect(bench.versions).toEqual(["1", "1", "1"]);
  expect(await aether("rollout history")).toMatch(/back from debian:2 +completed +1\/1\n.* debian:2 +rolled-back +1\/3 +a2: /);
});

it("a rollback cancels the rollout that is under way, and takes back the node that was on trial too", async () => {
  deployed("a1", "a2", "a3");
  bench.deploy(image(2), 'soak = "1h"');
  bench.until(() => bench.host("a1").isOnTrial);
  expect(await aether("rollout rollback --dry-run")).toContain("it cannot start now: rollout");
  await aether("rollout rollback --yes");
  expect([bench.versions, bench.host("a1").tried.length, bench.host("a2").tried.length]).toEqual([["1", "1", "1"], 3, 1]);
});

it("a plan shows waves, drift and who is left out, and a start obeys its digest", async () => {
  deployed("a1", "a2", "a3");
  await aether("node pin a3");
  bench.host("a2").drift = ["/etc/hosts\u001B[2J"];
  bench.deploy(image(2), 'windows = ["Sun 02:00-03:00"]', "rollback = false");
  bench.rounds(5);
  bench.must({ type: "CancelOperation", id: bench.operation });
  bench.settle();
  const plan = await aether("rollout plan --ignore-windows");
  expect(plan).toMatch(/^workers to debian:2: 2 nodes to change, 0 unchanged, 1 left out\nat most 1 unavailable; soak 1 ?m\S*\n/);
  expect(plan).toMatch(/\(drift\):\n {2}a2: \/etc\/hosts.*\n\nleft out:\n {2}a3: it is pinned\n\nNO WAY BACK: /);
  expect(plan).not.toContain("\u001B");
  const digest = /^digest (\w+)$/m.exec(plan)?.[1];
  expect(await aether(`rollout start --digest ${digest}`, 4)).toContain("the plan has changed");
  await aether(`rollout start --digest ${digest} --ignore-windows`);
  expect(bench.versions).toEqual(["2", "2", "1"]);
  expect(await aether("node unpin a3")).toBe(
    "a3 is not pinned any more, and lacks debian:2; see: aether rollout status workers\n",
  );
});

it("a rollout begins when its digest is approved, and after a failure goes on with --retry", async () => {
  deployed("a1", "a2");
  bench.host("a2").faults.set(digestOf(2), "panics");
  bench.deploy(image(2), 'soak = "0s"', "approval = true");
  bench.rounds(30);
  const { id, blocker } = bench.show(bench.operation);
  expect(await aether("operation resume")).toMatch(/is not approved: .*\n.*\nnext: aether operation approve /);
  expect(await aether(`operation approve ${id} ${"0".repeat(16)}`, 4)).toContain("does not have the digest");
  expect(await aether(blocker?.command?.replace("aether ", "") ?? "", 1)).toContain("rolled back: 1 of 2 nodes done");
  bench.host("a2").faults.clear();
  expect(await aether("operation resume", 4)).toContain("has failed at a2");
  expect(await aether("operation resume --retry")).toContain("is completed: 2 of 2 nodes done");
  expect(bench.versions).toEqual(["2", "2"]);
});

it("the first remedies for a stopped rollout are never refused, and lead past a node that always fails", async () => {
  deployed("a1", "a2", "a3");
  bench.host("a2").faults.set(digestOf(2), "panics");
  bench.deploy(image(2), 'soak = "0s"');
  bench.settle();
  const id = bench.operation;
  const finding = () => operationStopped.check(bench.world.get(operations, id)!.row, id, bench.world, bench.now);
  const next = (): string => bench.show(id).blocker?.command?.replace("aether ", "") ?? "";
  expect(finding()).toMatchObject({ next: { command: `aether operation show ${id}` } });
  while (next().endsWith("--retry")) await aether(next(), 1);
  await aether(next());
  expect([finding(), bench.versions]).toEqual([null, ["2", "1", "2"]]);
});

/** Leaves the deployment stored, with no rollout under way. */
function store(version: number): void {
  bench.deploy(image(version), "approval = true");
  bench.rounds(5);
  bench.must({ type: "CancelOperation", id: bench.operation });
  bench.settle();
}

it("an artifact that is no system gets a warning when it is applied, blocks the plan, and does not start", async () => {
  deployed("a1");
  store(noise);
  const last = bench.operation;
  const warnings = new Array<string>();
  const why = "debian:3: it is not a system that";
  const after = bench.world.get(hostDeployments, "workers")?.row ?? null;
  const changes = [after, null].map((one) => ({ kind: "hostDeployments", name: "workers", before: null, after: one }) as const);
  await warnOfImages({ bytes }, changes, { err: (text) => void warnings.push(text) });
  expect(warnings).toEqual([expect.stringContaining(`warning: workers cannot be rolled out to ${why}`)]);
  expect(await aether("rollout plan")).toContain(`it cannot start now: no node can take ${why}`);
  expect(await aether("rollout start --yes", 4)).toContain(`error: no node can take ${why}`);
  expect(bench.operation).toBe(last);
});

it("a rollout that every node would refuse does not start, and one that some would take does", async () => {
  deployed("a1", "a2");
  for (const node of ["a1", "a2"]) bench.host(node).refusal = "it does not own its host";
  store(2);
  expect(await aether("rollout start --yes", 4)).toBe(
    "error: every node would refuse this rollout; a1: it does not own its host\n",
  );
  bench.host("a2").refusal = null;
  bench.rounds(5);
  expect(await aether("rollout start --yes --detach")).toContain("has begun");
});
