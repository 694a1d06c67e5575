import * as fc from "fast-check";
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import type { Identity } from "../../kernel/event.ts";
import { addArtifact } from "../../metal/fleet-file/testing/files.ts";
import { operator, type RulesBench } from "../../testing/rules-bench.ts";
import { SetPool } from "../../workloads/pool/commands.ts";
import { defaultPool } from "../../workloads/pool/state.ts";
import { specOf } from "../../workloads/spec/testing/specs.ts";
import { SetTenant } from "../../workloads/tenant/commands.ts";
import { DeclareWorkload, StopWorkload } from "../../workloads/workload/commands.ts";
import { listObjects } from "../object/routes.ts";
import { ApplyBench, blueprintText, workloadText } from "../testing/apply-bench.ts";
import { exportTexts } from "../testing/files.ts";
import { changedKeys, exportObjects } from "./write.ts";

const lab = readFileSync(new URL("../../../../../fixtures/fleet/lab.toml", import.meta.url), "utf8");
const pem = "-----BEGIN CERTIFICATE-----\\nMIIB\\n-----END CERTIFICATE-----\\n";

/** Each line, or one of each list, or none. */
const some = (head: string, ...lines: readonly (string | readonly string[])[]): fc.Arbitrary<string> =>
  fc.tuple(...lines.map((line) => fc.constantFrom("", ...[line].flat()))).map((chosen) => [head, ...chosen, ""].join("\n"));

const service = (name: string) =>
  some(
    `[[services]]\nname = "${name}"`.concat('\ncommand = ["serve", "${HOME}"]\ninstances = 3'),
    ['artifact = "app:1"', 'artifact = "app"'],
    `version = "${name}-7"`,
    ["min_available = 2", "max_unavailable = 2"],
    "concurrency = 20",
    [
      `routes = [{ host = "${name}.example.com", path = "/a", tls = "cluster", redirect_https = true, strip_prefix = true }]`,
      `routes = [{ host = "${name}.example.org", tls_secret = "shop/cert", redirect_host = "example.org" }]`,
      `routes = [{ port = ${5_000 + name.length} }]`,
    ],
    'readiness = { command = ["true"] }',
    [
      'deployment = { strategy = "canary" }',
      'deployment = { strategy = "canary", steps = [{ percent = 0.29, gate = true }, { percent = 100, observe = "1m", gate = true }] }',
      'deployment = { strategy = "canary", steps = [], min_requests = 0, max_error_rate = 0.0057 }',
      'deployment = { strategy = "rolling", batch = 33.3, observe = "0s", drain_timeout = "1m" }',
      'deployment = { strategy = "rolling", batch = 100, gate = true, gate_timeout = "1h" }',
      'deployment = { strategy = "blue-green", hold = "0s", healthy_within = "20m", max_latency = "1s" }',
      'deployment = { strategy = "ab", percent = 0 }',
      'deployment = { strategy = "ab", header = "x-beta=yes", cookie = "b=1=2", evaluate_every = "1s", healthy_for = "0s" }',
      'deployment = { websocket_drain_timeout = "0s", progress_deadline = "1h" }\nin_place = true',
    ],
    [
      "scaling = { max_instances = 3 }",
      'scaling = { max_instances = 9, min_instances = 2, cpu = 0.5, stable_window = "2m", forecast = false }',
    ],
  );

const blueprint = fc
  .tuple(
    some(
      'name = "shop"',
      'version = "1.0"',
      ['environment = { A = "${secrets:a}" }', 'environment = { A = "a", API_TOKEN = "hush" }'],
      'stage = "live"\nstages.live.environment.B = "b"',
    ),
    service("front"),
    fc.oneof(fc.constant(""), service("api")),
    some(
      "",
      '[[jobs]]\nname = "z-first"\ncommand = "migrate"\nbefore = ["front"]\n[[jobs]]\nname = "a-second"\ncommand = "seed"\nbefore = ["front"]',
      '[[jobs]]\nname = "report"\ncommand = "report"\nschedule = "@daily"',
    ),
  )
  .map((parts) => parts.join(""));

const files = fc.record(
  {
    "lab.toml": fc.constant(lab),
    "shop.toml": blueprint,
    "web.toml": some(
      workloadText(),
      'artifact = "app:2"',
      ['type = "daemon"', 'schedule = "*/5 * * * *"', "replicas = 2"],
      "max_unavailable = 1",
    ),
    "tenant.toml": some(
      "[tenants.t]",
      "cpu = 1.5",
      'memory = "3GiB"',
      "vlan = 7",
      "kinds = []",
      'ports = [5432, "9000-9099"]',
      "stay = true",
      'capabilities = ["NET_ADMIN"]\ndevices = ["/dev/dri"]\nsysctls = ["net.core.somaxconn"]',
    ),
    "entrance.toml": some(
      "[entrances.a1]",
      "http_port = 8080",
      'virtual = { address = "10.0.0.9", router_id = 9 }',
      ["trusted_proxies = []", 'trusted_proxies = ["10.0.0.0/8"]\nproxy_protocol = true'],
      ['idle_timeout = "2d"', 'idle_timeout = "5m"', 'max_header_size = "64KiB"'],
    ),
    "fencing.toml": some(
      '[[fencing.a2.levels]]\ntype = "lease"\nby = "epochs"',
      '[[fencing.a2.levels]]\ntype = "ipmi"\nhost = "bmc"\nuser = "a"\npassword = "${secrets:bmc/a}"',
      `[[fencing.a2.levels]]\ntype = "outlet"\noutlets = [{ url = "https://pdu/1", user = "a", password = "\${secrets:pdu/a}", ca = "${pem}" }]`,
    ),
    "rule.toml": some(
      '[alert_rules.hot]\nkind = "above"\nmeasure = "cpu"\ncritical = 99.5',
      'warning = "none"',
      'for = "0s"',
      'scope = "pool:a"',
    ),
    "receiver.toml": fc.oneof(
      some(
        '[receivers.r]\ntype = "email"\nurl = "smtps://mail"\nfrom = "a@b.org"\nto = ["c@d.org"]',
        'only = ["disk"]',
        'repeat = "0s"',
      ),
      some('[receivers.r]\ntype = "heartbeat"\nurl = "${secrets:alerts/beat}"', 'every = "5m"', `ca = "${pem}"`),
    ),
  },
  { requiredKeys: [] },
);

function newBench(): ApplyBench {
  const bench = new ApplyBench();
  addArtifact(bench as unknown as RulesBench, "debian", "12", "d");
  return bench;
}

describe("an export", () => {
  it("changes nothing when it is applied, and makes the same of an empty cluster", { timeout: 120_000 }, async () => {
    await fc.assert(
      fc.property(files, (texts) => {
        const bench = newBench();
        const copy = newBench();
        bench.applyFiles(texts);
        const exported = exportTexts(bench.world, operator);
        expect(bench.planned(exported)).toMatchObject({ events: [], plan: { changes: [], faults: [] } });
        copy.applyFiles(exported);
        expect(listObjects(copy.world, operator)).toEqual(listObjects(bench.world, operator));
      }),
      { numRuns: 50 },
    );
  });

  it("also holds what commands have set", () => {
    const bench = newBench();
    bench.must(SetTenant.of("old", { tenant: { quota: { diskBytes: 0 }, vlan: null } }));
    bench.must(SetPool.of("vms", { pool: { ...defaultPool, rebalanceEveryMs: 2 * 86_400_000, rebalanceMovesMax: 2 } }));
    bench.must(DeclareWorkload.of("web", { spec: specOf() }));
    bench.must(StopWorkload.of("web", {}));
    const exported = exportTexts(bench.world, operator);
    expect(Object.keys(exported)).toEqual(["fleet.toml", "tenants.toml", "workload-web.toml"]);
    expect(exported["workload-web.toml"]).toMatch(/^# It was stopped/);
    expect(bench.planned(exported).events).toEqual([]);
  });

  it("gives a tenant's people their own, which they can apply although an operator has declared it", () => {
    const bench: ApplyBench = newBench();
    const ann: Identity = { name: "ann@shop", role: "operator" };
    bench.applyFiles({ "t.toml": "[tenants.shop]", "web.toml": workloadText('tenant = "shop"'), "db.toml": workloadText() });
    const exported = exportTexts(bench.world, ann);
    expect([Object.keys(exported), bench.plan(exported, { as: ann })]).toEqual([["workload-web.toml"], []]);
  });

  it("keeps passwords out of the files that git takes", () => {
    const bench = newBench();
    const variables = String.raw`DB_PASSWORD = "hush $a $${"$"}{env:b} \"'\\ #\n", URL = "redis://:hush@db", TOKEN_TTL = "60"`;
    const environment = `environment = { ${variables} }`;
    bench.applyFiles({ "db.toml": workloadText(environment), "shop.toml": blueprintText("shop", environment, "web") });
    const exported = exportTexts(bench.world, operator);
    const withPassword = Object.keys(exported).filter((name) => exported[name]?.includes("hush"));
    expect(withPassword).toEqual(["passwords/workload-db.env", "passwords/application-shop.web.env"]);
    expect(exported).toMatchObject({ "passwords/.gitignore": "*\n", "workload-db.toml": expect.stringContaining("TOKEN_TTL") });
    expect(bench.planned(exported).events).toEqual([]);
  });

  it("names what no file can say", () => {
    const bench = newBench();
    const restart = { when: "on-failure", attempts: null, delayMs: 1, delayMaxMs: 1 } as const;
    bench.must(DeclareWorkload.of("job", { spec: specOf({ type: "job" }, { restart }) }));
    expect(exportObjects(listObjects(bench.world, operator).objects).faults).toEqual([
      "applying the file of workload job would change restart.attempts",
    ]);
  });

  it("comes in pages", () => {
    const bench = newBench();
    bench.applyFiles(Object.fromEntries(Array.from({ length: 1_002 }, (_, n) => [`w${n}.toml`, workloadText()])));
    const first = listObjects(bench.world, operator);
    expect([first.objects.length, listObjects(bench.world, operator, first.next)]).toMatchObject([
      1_000,
      { objects: { length: 2 } },
    ]);
  });
});

it("a change is told by the keys of its file", () => {
  const bench = newBench();
  const told = (texts: Record<string, string>) =>
    bench
      .planned(texts, { replace: true })
      .plan.changes.flatMap(changedKeys)
      .map(({ key, before, after }) => `${key}: ${before} -> ${after}`);
  const first = { "shop.toml": blueprintText("shop", 'artifact = "app:1"', "web"), "t.toml": "[tenants.t]" };
  expect(told({ "db.toml": workloadText('memory = "1GiB"') })).toEqual([
    'command: null -> ["sleep", "600"]',
    'memory: null -> "1GiB"',
  ]);
  bench.applyFiles(first);
  expect(
    told({
      "shop.toml": blueprintText("shop", 'artifact = "app:2"\ncpu = 2', "web"),
      "t.toml": "[tenants.t]\nmax_priority = 70",
    }),
  ).toEqual([
    "max_priority: 50 -> 70",
    'services.web.version: "app:1" -> "app:2"',
    'services.web.artifact: "app.jar (111111111111)" -> "app.jar (222222222222)"',
    "services.web.cpu: 0.5 -> 2",
  ]);
});
