/**
 * Small Compose projects on two rented servers, one with podman and one with Docker: releases from git under a visitor, and the keys
 * that tie a service to nodes.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { processorName } from "@aether/core/internal/workloads/spec/processors";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { hasRegistry, pushArchive, startRegistry } from "@aether/node/internal/testing/image-registry";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { exit } from "../base/terminal/failure.ts";
import { saveImage } from "../testing/image-archive.ts";
import { nodes } from "./testing/rented/compose-cluster.ts";
import { gitToken, serveRepositories } from "./testing/rented/git-server.ts";
import { serveImages } from "./testing/rented/registry.ts";
import { readFirewallScript, rentedObstacle, RentedServers } from "./testing/rented/servers.ts";

const obstacle = rentedObstacle() ?? (hasRegistry() ? null : "it needs docker-registry");
const patiently = { timeout: 120_000, interval: 2_000 };

const serve = (page: string): string => `echo ${page} >index.html; trap exit TERM; httpd -f -p 80 & wait`;
const scriptsByTag = { 1: serve("one"), 2: serve("two"), 3: "echo the schema is too new; exit 1" };
const idle = `image: "site:1", command: [sh, -c, "trap 'exit 1' TERM; sleep 9999 & wait"]`;

const layerScript = `mkdir bin etc; cp "$(command -v busybox)" bin/
for program in sh httpd sleep cat; do ln -s busybox bin/$program; done; tar -c bin etc`;

/** The member asks the registry itself, whose certificate signs itself. */
const memberScript = `apt-get update; apt-get install --yes --no-install-recommends git
mkdir -p /etc/systemd/system/aetherd.service.d
printf '[Service]\\nEnvironment=NODE_EXTRA_CA_CERTS=/etc/ssl/certs/registry.pem\\n' >/etc/systemd/system/aetherd.service.d/registry.conf`;

let rented: RentedServers;

async function buildImages(storage: string): Promise<void> {
  mkdirSync(storage);
  const layer = execFileSync("sh", ["-ec", layerScript], { cwd: storage, maxBuffer: 2 ** 26 });
  const archive = join(storage, "image.tar");
  const registry = await startRegistry(storage);
  try {
    for (const [tag, script] of Object.entries(scriptsByTag)) {
      saveImage(archive, processorName(process.arch), { Cmd: ["sh", "-c", script], Env: ["PATH=/bin"] }, undefined, [layer]);
      await pushArchive(registry, "library/site", archive, tag);
    }
  } finally {
    await registry.close();
  }
}

async function formCluster(): Promise<void> {
  const { n1, a1 } = nodes;
  rented = await RentedServers.rentBare([
    { name: n1.name, engine: "podman" },
    { name: a1.name, engine: "docker" },
  ]);
  const { lab, operator } = rented;
  await buildImages(join(lab.folder, "images"));
  await serveImages(rented, join(lab.folder, "images"), [n1.name, a1.name]);
  await Promise.all([lab.on(n1.name, `${readFirewallScript(true)}\n${memberScript}`), lab.on(a1.name, readFirewallScript(true))]);
  await rented.aether(`cluster init ${operator.file} --host admin@${n1.address} --host admin@${a1.address}`);
  await rented.aether(`cluster bootstrap ${operator.file}`);
  await rented.aether(`cluster scale --agents 1 --host ${a1.address}`);
}

const writeProject = (name: string, ...services: readonly string[]): string =>
  rented.writeFile(`${name}.yaml`, [`name: ${name}\nservices:`, ...services].join("\n  "));

/** The page, or curl's error. */
const visit = async (address: string): Promise<string> =>
  (await rented.lab.sh(`curl --silent --show-error --fail --max-time 30 --noproxy '*' http://${address}/ 2>&1 || true`)).trim();

/** All that the command prints, whatever its exit code. */
async function read(line: string): Promise<string> {
  const { stdout, stderr } = await rented.operator.run(...line.split(" "));
  return stdout + stderr;
}

const awaitOutput = (line: string, pattern: RegExp): Promise<void> =>
  vi.waitFor(async () => expect(await read(line)).toMatch(pattern), patiently);

async function releaseFromGit(): Promise<void> {
  const { lab } = rented;
  const upstream = new Upstream(join(lab.folder, "shop"));
  const pushTag = (tag: number) =>
    upstream.commit(`Raise to ${tag}`, { "compose.yaml": `services:\n  web:\n    image: site:${tag}\n    ports: ["80:80"]\n` });
  pushTag(1);
  const url = await serveRepositories(lab);
  const login = `--user git --token @${rented.writeFile("token", gitToken)} --ca ${lab.folder}/ca.pem`;
  await rented.aether(`git add ${url}shop --path compose.yaml --interval 5s ${login}`);
  await awaitOutput("app history", /web\.1 .*completed/);

  const pages: string[] = [];
  const left = new AbortController();
  const keepVisiting = async (): Promise<void> => {
    while (!left.signal.aborted) {
      pages.push(await visit(nodes.n1.address));
      await sleep(100);
    }
  };
  const visitor = keepVisiting();
  try {
    pushTag(2);
    await awaitOutput("app history", /web\.2 .*completed/);
    pushTag(3);
    await awaitOutput("git status", /release 3 of web was rolled back/);
  } finally {
    left.abort();
    await visitor;
  }
  expect([...new Set(pages)]).toEqual(["one", "two"]);
  expect(await visit(nodes.n1.address)).toBe("two");
}

describe.skipIf(obstacle !== null)(
  `Compose from git, and on each node${obstacle === null ? "" : ` (skipped: ${obstacle})`}`,
  { concurrent: true, timeout: 600_000 },
  () => {
    beforeAll(formCluster, 900_000);
    afterAll(() => rented.close(), 120_000);

    it("a pushed tag is served without a lost request, and a bad one is rolled back", releaseFromGit);

    it("a global service answers on each node, so apply refuses another at its port", async () => {
      const keys = 'image: "site:1", ports: ["9100:80"]';
      await rented.aether(`deploy ${writeProject("monitor", `exporter: { ${keys}, deploy: { mode: global } }`)} --wait`);
      for (const { address } of Object.values(nodes)) expect(await visit(`${address}:9100`)).toBe("one");
      const file = writeProject("second", `rival: { ${keys} }`);
      expect(await rented.aether(`apply ${file} --yes --detach`, exit.rejected)).toContain("no node has the ports of rival free");
    });

    it.each(["n1", "a1"] as const)("on %s a side container follows its owner through a crash", async (node) => {
      const vpn = `vpn: { ${idle}, ports: ["8080:80"], x-aether: { constraints: { nodes: [${node}] } } }`;
      const file = writeProject(`on-${node}`, vpn, 'client: { image: "site:1", network_mode: "service:vpn", depends_on: [vpn] }');
      await rented.aether(`deploy ${file} --wait`);
      const address = `${nodes[node].address}:8080`;
      expect(await visit(address)).toBe("one");

      const exec = (service: string, script: string) =>
        rented.operator.run("exec", `on-${node}/${service}`, "--", "sh", "-c", script);
      await exec("vpn", "echo nameserver 127.0.0.9 >/etc/resolv.conf");
      expect((await exec("client", "echo earlier >index.html; cat /etc/resolv.conf")).stdout).toBe("nameserver 127.0.0.9\n");
      expect(await visit(address)).toBe("earlier");
      await exec("vpn", "kill 1");
      await vi.waitFor(async () => expect(await visit(address)).toBe("one"), patiently);
    });

    it("node check explains a CDI file that an engine cannot read, and only a node that can read its file bids", async () => {
      const devices = [{ name: "all", containerEdits: { deviceNodes: [{ path: "/dev/card", hostPath: "/dev/null" }] } }];
      const describeCard = (machine: string, cdiVersion: string) =>
        rented.lab.on(
          machine,
          `mkdir -p /etc/cdi; echo '${JSON.stringify({ cdiVersion, kind: "nvidia.com/gpu", devices })}' >/etc/cdi/gpu.json`,
        );
      for (const { name } of Object.values(nodes)) await describeCard(name, "9.0.0");
      const findings = await read("node check -o json");
      expect(findings).toContain("cannot read /etc/cdi/gpu.json, which has cdiVersion 9.0.0");
      expect(findings.match(/"found": ?"[^"]*gpu\.json/g), findings).toHaveLength(2);

      await describeCard(nodes.n1.name, "0.5.0");
      await rented.aether("node label n1 allow-member-access=yes");
      await rented.aether(`deploy ${writeProject("media", `transcoder: { ${idle}, gpus: all }`)} --wait`);
      const { instances } = await rented.operator.json<WorkloadShown>("workload", "show", "media/transcoder");
      expect(instances).toMatchObject([{ node: "n1" }]);
      await rented.aether("exec media/transcoder -- cat /dev/card");
    });
  },
);
