/** The guides to metrics, with a real Prometheus, and the message classes of OpenTelemetry's own protocol package. */
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import { freePort } from "@aether/node/internal/testing/cluster-harness";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { StatusView } from "../../cluster/cluster/status.ts";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";

const at = (path: string): string => join(import.meta.dirname, "../../../../..", path);
const guide = (name: string): string => readFileSync(at(`docs/guides/monitoring/${name}.md`), "utf8");
const page = guide("metrics") + guide("service-metrics");
const hasPrometheus = spawnSync("promtool", ["--version"]).status === 0;
const python = process.env["AETHER_TEST_OTLP_PYTHON"];

const operator = new Operator(
  "watched",
  '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n',
);
const aether = async (...words: string[]) => expectExit(await operator.run(...words), exit.done);
function written(name: string, text: string): string {
  writeFileSync(join(operator.folder, name), text);
  return join(operator.folder, name);
}

/** It uses CPU, memory and disk, and fails or ends when a visitor says so. */
const shop = `fs.writeFileSync("stock", crypto.randomBytes(2e6));
http.createServer(({ url }, response) => {
  if (url === "/end") process.exit(1);
  for (const until = Date.now() + 60; url === "/" && Date.now() < until; );
  response.writeHead(url === "/fail" ? 500 : 200).end("orders_total 7\\n");
}).listen(process.env.PORT, process.env.AETHER_HOST)`;
const blueprint = `name = "shop"
[deployment]
healthy_for = "1s"
[[services]]
name = "web"
command = ${JSON.stringify([process.execPath, "-e", shop])}
cpu = 0.5
memory = "128MiB"
ports = [{ name = "http", metrics = "/stats" }]
routes = [{ path = "/" }]
`;
let entrance = "";

beforeAll(async () => {
  expectExit(await operator.bootstrap(), exit.done);
  await aether("run", written("idle.toml", 'command = "exec sleep 600"\nmemory = "16MiB"\ncpu = 0.1'));
  const [opened] = (await operator.json<{ entrances: EntranceShown[] }>("ingress", "open", "--all")).entrances;
  entrance = `http://${opened?.host}:${opened?.settings.httpPort}`;
  await aether("deploy", written("blueprint.toml", blueprint));
  await aether("run", written("huge.toml", 'command = "true"\ncpu = 999'), "--detach");
}, 200_000);
afterAll(() => operator.dispose());

describe.skipIf(!hasPrometheus)("Prometheus", () => {
  let address = "";
  let access = "";
  let listens = "";
  let prometheus: ChildProcess | undefined;
  afterAll(() => void prometheus?.kill("SIGKILL"));
  const curl = (file: string, path: string): string =>
    spawnSync("curl", ["-sS", "--cacert", file, "--cert", file, `https://${address}${path}`], { encoding: "utf8" }).stdout;
  async function valuesOf(query: string, origin = `http://${listens}`): Promise<readonly number[]> {
    const answer = await fetch(`${origin}/api/v1/query`, { method: "POST", body: new URLSearchParams({ query }) });
    const { data, error } = (await answer.json()) as { data: { result: { value: [number, string] }[] }; error?: string };
    if (error !== undefined) throw new Error(`${query}: ${error}`);
    return data.result.map(({ value }) => Number(value[1]));
  }

  it("scrapes a member with the page's configuration, and sees what runs", async () => {
    address = (await operator.json<StatusView>("cluster", "status")).members[0]!.address!;
    access = join(operator.folder, "access.pem");
    await aether("operator", "add", "prometheus", "--role", "viewer", "--file", access);
    const configuration = /```yaml\n(.*?)```/s
      .exec(page)![1]!
      .replaceAll("/etc/prometheus/aether/access.pem", access)
      .replace("/etc/prometheus/aether/rules.yml", at("docs/monitoring/rules.yml"))
      .replace(/targets: .*/, `targets: ["${address}"]\n    params: { detail: [instances] }`);
    const file = written("prometheus.yml", `global: { scrape_interval: 1s }\n${configuration}`);
    listens = `127.0.0.1:${await freePort()}`;
    const flags = [`--config.file=${file}`, `--storage.tsdb.path=${operator.folder}/tsdb`, `--web.listen-address=${listens}`];
    prometheus = spawn("prometheus", flags, { stdio: "ignore" });
    await expect.poll(() => valuesOf("aether_workloads_unplaced"), { interval: 500 }).toEqual([1]);
    expect(await valuesOf('aether_instances{state="running"}')).toEqual([2]);
    expect(await valuesOf('aether_workloads{type="service"}')).toEqual([3]);
    expect((await valuesOf("aether_auction_bidding_duration_seconds_count"))[0]).toBeGreaterThan(0);
  });

  it("has a service's usage, traffic and restarts", { timeout: 150_000 }, async () => {
    const patiently = { timeout: 40_000, interval: 500 };
    const ofWeb = async (name: string) => (await valuesOf(`aether_${name}{application="shop", service="web"}`))[0];
    // A member counts from its first reading of an entrance.
    const visit = (path: string) => fetch(entrance + path).then((answer) => answer.text());
    await expect.poll(() => visit("/").then(() => ofWeb("service_requests_total")), patiently).toBeGreaterThan(0);
    for (const path of ["/fail", "/fail", "/fail"]) await visit(path);
    await expect.poll(() => ofWeb("service_errors_total"), patiently).toBe(3);
    const latency = 'histogram_quantile(0.95, aether_service_request_duration_seconds_bucket{service="web"})';
    expect((await valuesOf(latency))[0]).toBeGreaterThan(0.05);
    await expect.poll(() => ofWeb("service_disk_bytes"), patiently).toBeGreaterThan(2e6);
    expect(await ofWeb("service_memory_bytes")).toBeGreaterThan(1e6);
    expect(await ofWeb("instance_cpu_seconds_total")).toBeGreaterThan(0);
    const used = (await ofWeb("service_cpu_seconds_total")) ?? 0;
    expect(used).toBeGreaterThan(0);
    await visit("/end");
    await expect.poll(() => ofWeb("service_restarts_total"), patiently).toBeGreaterThan(0);
    expect(await ofWeb("service_cpu_seconds_total")).toBeGreaterThanOrEqual(used);
    expect(await valuesOf('aether_service_instances_ready{service="huge"}')).toEqual([0]);
    for (const query of /```promql\n(.*?)\n```/s.exec(page)![1]!.split("\n")) expect(await valuesOf(query)).not.toEqual([]);
  });

  it("shows a tenant nothing of others", async () => {
    const file = join(operator.folder, "bank.pem");
    await aether("tenant", "set", "bank");
    await aether("operator", "add", "ann", "--tenant", "bank", "--role", "viewer", "--file", file);
    expect(curl(file, "/metrics?detail=instances").match(/^\w+/gm)).toEqual(["aether_metrics_omitted", "aether_metrics_omitted"]);
    expect(curl(file, "/v1/metrics-targets")).toBe("[]");
  });

  it("runs as the guide's workload, and finds the service's own metrics", { timeout: 150_000 }, async () => {
    const program = spawnSync("sh", ["-c", "command -v prometheus"], { encoding: "utf8" }).stdout.trim();
    const file = /```toml\n(name = "prometheus".*?)```/s
      .exec(guide("workload-metrics"))![1]!
      .replace("exec prometheus", `exec ${program}`)
      .replace("10.0.0.1:7400", address)
      .replace("10GiB", "100MiB")
      .replaceAll("15s", "1s");
    await aether("secret", "set", "prometheus/access", `@${access}`);
    const { stdout } = await operator.succeed("run", written("prometheus.toml", file));
    const origin = /http:\/\/[\d.:]+/.exec(stdout)?.[0] ?? expect.unreachable(stdout);
    const query = 'orders_total{application="shop", service="web", instance="web-r1.0", node="n1"}';
    await expect.poll(() => valuesOf(query, origin), { timeout: 40_000, interval: 500 }).toEqual([7]);
    await aether("workload", "stop", "prometheus");
  });

  it("finds no fault with the names, and the page has each", () => {
    const text = curl(access, "/metrics?detail=instances");
    expect(spawnSync("promtool", ["check", "metrics"], { input: text, encoding: "utf8" })).toMatchObject({
      stderr: "",
      status: 0,
    });
    const names = Array.from(text.matchAll(/^# TYPE (\S+) /gm), ([, name]) => name);
    expect(names.length).toBeGreaterThan(30);
    expect(names.filter((name) => !page.includes(`\`${name}`))).toEqual([]);
  });

  it("answers the query of every panel, and has every metric that a panel or a rule names", async () => {
    const board = readFileSync(at("docs/monitoring/grafana.json"), "utf8");
    const rules = readFileSync(at("docs/monitoring/rules.yml"), "utf8");
    for (const { targets } of (JSON.parse(board) as { panels: { targets: { expr: string }[] }[] }).panels)
      for (const { expr } of targets)
        await valuesOf(expr.replaceAll("$job", "aether").replaceAll("$service", ".*").replaceAll("$__rate_interval", "1m"));
    // These need a second member, a backup or a deployment.
    const later = /peer_lag|backup_|traffic_ratio/;
    for (const name of new Set(`${board}${rules}`.match(/\b(?:aether|process)_\w+/g)))
      if (later.test(name)) expect(page).toContain(`\`${name}`);
      else await expect.poll(() => valuesOf(name), { message: name }).not.toEqual([]);
  });

  it("fires each shipped rule on its fault, and none without", () => {
    const tested = spawnSync("promtool", ["test", "rules", at("fixtures/monitoring/rules-test.yml")], { encoding: "utf8" });
    expect(tested.status, tested.stdout + tested.stderr).toBe(0);
  });
});

describe("a collector", () => {
  const got: { readonly path: string | undefined; readonly authorization: string | undefined; readonly body: string }[] = [];
  let answer = { status: 200, text: "{}" };
  const collector = createServer((request, response) => {
    void buffer(request).then((body) => {
      got.push({ path: request.url, authorization: request.headers.authorization, body: gunzipSync(body).toString() });
      return response.writeHead(answer.status).end(answer.text);
    });
  });
  afterAll(() => void collector.close());

  it("gets metrics again and again, with its credentials", async () => {
    await once(collector.listen(0, "127.0.0.1"), "listening");
    const url = `http://127.0.0.1:${(collector.address() as AddressInfo).port}`;
    const typed = await operator.run("cluster", "otlp", "set", url, "--header", "authorization=Bearer swordfish");
    expect(typed).toMatchObject({ code: exit.usage, stderr: expect.not.stringContaining("swordfish") });
    await aether("secret", "set", "alerts/otlp", `@${written("token", "Bearer swordfish\r\n")}`);
    await aether("cluster", "otlp", "set", url, "--every", "1s", "--header", "Authorization=${secrets:alerts/otlp}");
    await expect.poll(() => got.length).toBeGreaterThan(2);
    expect(got[0]).toMatchObject({ path: "/v1/metrics", authorization: "Bearer swordfish" });
  });

  it.skipIf(python === undefined)("reads them with OpenTelemetry's own definitions", () => {
    const program = `
import json, sys
from google.protobuf.json_format import Parse
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
all = {m.name: m for m in Parse(sys.stdin.read(), ExportMetricsServiceRequest()).resource_metrics[0].scope_metrics[0].metrics}
bids, cpu = all["aether_auction_bidding_duration_seconds"].histogram.data_points[0], all["process_cpu_seconds"]
print(json.dumps([{p.attributes[-1].value.string_value: p.as_double for p in all["aether_service_instances"].gauge.data_points}["idle"],
  len(all["aether_service_request_duration_seconds"].histogram.data_points[0].attributes),
  0 < bids.count == sum(bids.bucket_counts), len(bids.bucket_counts) - len(bids.explicit_bounds), cpu.sum.is_monotonic, cpu.unit]))`;
    const { stdout, stderr } = spawnSync(python!, ["-c", program], { input: got[0]!.body, encoding: "utf8" });
    expect(stdout, stderr).toBe('[1.0, 2, true, 1, true, "s"]\n');
  });

  it.each([
    [401, "Bearer swordfish is wrong", "it answers 401 Unauthorized\n"],
    [200, '{"partialSuccess":{"rejectedDataPoints":"3"}}', "it has rejected 3 data points"],
  ])("that answers %d %s is reported", async (status, text, told) => {
    answer = { status, text };
    expect(await operator.run("cluster", "otlp", "check")).toMatchObject({
      code: exit.failed,
      stderr: expect.stringContaining(told),
    });
  });

  it("keeps its secret until it is forgotten", async () => {
    expectExit(await operator.run("secret", "remove", "alerts/otlp"), exit.rejected);
    await aether("cluster", "otlp", "remove");
    await aether("secret", "remove", "alerts/otlp");
    expectExit(await operator.run("cluster", "otlp", "check"), exit.notFound);
  });
});
