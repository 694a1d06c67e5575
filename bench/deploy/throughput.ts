/** wrk through an entrance, and through a HAProxy without rules, to the same instance. */
import { execFile, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { hostOf, type Site } from "@aether/cli/internal/delivery/deploy/testing/site";
import type { RoutingShown } from "@aether/core/internal/delivery/routing/routes";
import { freePort, get } from "@aether/node/internal/agent/delivery/ingress/testing/instance";
import type { BenchOptions } from "../options.ts";
import { cpuMsOf, listProxyProcesses } from "../process-costs.ts";
import { report } from "../stage.ts";
import { sum } from "../statistics.ts";
import type { Comparison, Round } from "./tables.ts";

interface Proxy {
  readonly port: number;
  readonly pids: readonly number[];
}

const defaults = "defaults\n  mode http\n  timeout connect 2s\n  timeout client 60s\n  timeout server 60s\n  http-reuse always\n";

const forwardingRules = (host: string): string =>
  Object.entries({
    "x-forwarded-for": "127.0.0.1",
    "x-forwarded-proto": "http",
    "x-forwarded-port": "80",
    "x-forwarded-host": host,
    "x-real-ip": "127.0.0.1",
    forwarded: `for=127.0.0.1;host=${host};proto=http`,
  })
    .map(([name, value]) => `  http-request set-header ${name} ${value}\n`)
    .join("");

/** Behind a service in Node the instance is the limit. Behind one that costs next to nothing the proxy is. */
export async function compareWithHaproxy(site: Site, options: BenchOptions): Promise<readonly Comparison[]> {
  const file = join(site.operator.folder, "fixed.cfg");
  writeFileSync(
    file,
    `${defaults}frontend fixed\n  bind "127.0.0.1:$PORT"\n  http-request return status 200 content-type text/plain string ok\n`,
  );
  const program = (await promisify(execFile)("sh", ["-c", "command -v haproxy"])).stdout.trim();
  const release = { version: 1, instances: 1, deployment: 'healthy_for = "0s"' };
  const ids = [
    await site.deploy("node", release),
    await site.deploy("fixed", { ...release, command: [program, "-n", "200", "-f", file] }),
  ];
  for (const id of ids) await site.reaches(id, "completed");
  return [
    { upstream: "a service in Node", ...(await compare(site, "node", options)) },
    { upstream: "a fixed answer", ...(await compare(site, "fixed", options)) },
  ];
}

async function compare(site: Site, service: string, { rounds, seconds }: BenchOptions): Promise<Omit<Comparison, "upstream">> {
  const { routings } = await site.call<{ routings: RoutingShown[] }>("GET", "/v1/routings");
  const instance = routings.find((each) => each.service === service)!.sides[0]!.instances[0]!;
  const file = join(site.operator.folder, "alone.cfg");
  const port = await freePort();
  const forwardingPort = await freePort();
  const listen = (on: number): string =>
    `listen at${on}\n  bind 127.0.0.1:${on}\n  server one ${instance.host}:${instance.port}\n`;
  writeFileSync(file, defaults + listen(port) + listen(forwardingPort) + forwardingRules(hostOf(service)));
  const child = spawn("haproxy", ["-db", "-n", "1000", "-f", file], { stdio: "ignore" });
  try {
    await site.until("HAProxy listens", () => get({ port }).catch(() => undefined));
    const { node, port: entrancePort } = site.entrances[0]!;
    const sides = [
      { port: entrancePort, pids: listProxyProcesses(site.proxyOf(node)!.pid), rounds: new Array<Round>() },
      { port, pids: [child.pid!], rounds: new Array<Round>() },
      { port: forwardingPort, pids: [child.pid!], rounds: new Array<Round>() },
    ] as const;
    for (const side of sides) await wrk(side, service, 1);
    for (let round = 1; round <= rounds; round++) {
      report(`wrk to ${service}, round ${round}`);
      for (const side of round % 2 === 0 ? sides : sides.toReversed()) side.rounds.push(await wrk(side, service, seconds));
    }
    return { entrance: sides[0].rounds, alone: sides[1].rounds, forwarding: sides[2].rounds };
  } finally {
    child.kill("SIGKILL");
  }
}

async function wrk({ port, pids }: Proxy, service: string, seconds: number): Promise<Round> {
  const before = sum(pids.map(cpuMsOf));
  const words = ["-t1", "-c32", `-d${Math.ceil(seconds)}`, "-H", `Host: ${hostOf(service)}`, `http://127.0.0.1:${port}/`];
  const { stdout } = await promisify(execFile)("wrk", words);
  if (/Non-2xx|Socket errors/.test(stdout)) throw new Error(`wrk has met errors:\n${stdout}`);
  const requests = Number(/(\d+) requests in/.exec(stdout)?.[1]);
  const perSecond = Number(/Requests\/sec: +([\d.]+)/.exec(stdout)?.[1]);
  return { perSecond, cpuMicros: (1_000 * (sum(pids.map(cpuMsOf)) - before)) / requests };
}
