/** A real guest on a tap, between two agents with routers. The tests share the guest, and its open connections. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { MigrationShown } from "@aether/core/internal/migration/vm/routes";
import { canMakeSite } from "@aether/node/internal/agent/network/tunnels/testing/namespace-site";
import { buildImage, canRunGuests, has, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { agentNames, patience, RoutedAgents } from "./testing/routed-agents.ts";

/** Both ends of a connection run this. They pass the caller's line to and fro, and note it each time. Nobody connects again. */
const talk = `[ -z "$1" ] || echo "$1"
while read -r line; do echo "$line" >>/run/heard; sleep 0.5; echo "$line"; done`;
const serve = "exec socat -t 20 TCP-LISTEN:7,fork,reuseaddr 'EXEC:sh /run/talk'";

/** By its lasting address, and by the address of its instance. */
const hostsOf = (service: string): readonly string[] => [service, `${service}.service.aether`];
const call = (caller: string, host: string): string =>
  `(until socat -u /dev/null TCP:${host}:7; do sleep 1; done; socat TCP:${host}:7 'EXEC:sh /run/talk ${caller}-to-${host}') &`;
const ofGuest = agentNames.flatMap((node) => hostsOf(`echo-${node}`));
const connections = [
  ...ofGuest.map((host) => `vm-to-${host}`),
  ...agentNames.flatMap((node) => hostsOf("vm").map((host) => `${node}-to-${host}`)),
];

const port = 'ports = [{ name = "talk", protocol = "tcp", service = 7 }]';
const processFile = (name: string, node: string, script: string, keys = ""): string => `name = "${name}"
command = ["sh", "-c", ${JSON.stringify(script)}]
own_network = true
cpu = 0.05
memory = "32MiB"
constraints = { nodes = ["${node}"] }
${keys}`;
const guestFile = `name = "vm"
kernel = "${imageFiles["vmlinuz"]}"
initrd = "${imageFiles["initrd"]}"
cpu = 0.5
memory = "160MiB"
command = ["sh", "-c", ${JSON.stringify([...ofGuest.map((host) => call("vm", host)), serve].join("\n"))}]
files = [{ path = "/run/talk", content = ${JSON.stringify(talk)} }]
uses = ["echo-a1", "echo-a2"]
${port}`;

describe.skipIf(!canRunGuests || !canMakeSite || !has("conntrack") || !has("socat"))("a machine", { timeout: 300_000 }, () => {
  const cluster = new RoutedAgents();
  const { operator, site } = cluster;
  const aether = async (...words: readonly string[]) => (await operator.succeed(...words)).stdout.trim();
  const inside = (workload: string, script: string) => aether("exec", workload, "--", "sh", "-c", script);
  const ask = (caller: string, host: string) =>
    inside(caller, `echo hello | socat -t 20 - TCP:${host}:7,connect-timeout=5 2>&1; :`);
  let address = "";

  async function run(name: string, text: string): Promise<void> {
    const file = join(operator.folder, `${name}.toml`);
    writeFileSync(file, text);
    await aether("run", file).catch(async (error: unknown) => {
      console.error(await cluster.describe());
      throw error;
    });
  }

  /** The processes share the site's /run. A line that is heard twice has been to the guest and back. */
  async function expectAllConnections(): Promise<void> {
    await site.run(": >/run/heard");
    const listTalking = async () => (await site.run("sort /run/heard | uniq -d")).split("\n");
    await expect.poll(listTalking, patience).toEqual(connections.toSorted());
  }

  beforeAll(async () => {
    buildImage();
    await cluster.start();
    await site.run(`cat >/run/talk <<'END'\n${talk}\nEND`);
    await Promise.all(agentNames.map((node) => run(`echo-${node}`, processFile(`echo-${node}`, node, serve, port))));
    await run("vm", guestFile);
    const callers = agentNames.map((node) => {
      const script = [...hostsOf("vm").map((host) => call(node, host)), "exec sleep 3600"].join("\n");
      return run(`caller-${node}`, processFile(`caller-${node}`, node, script, 'uses = ["vm"]'));
    });
    await Promise.all([...callers, run("outsider", processFile("outsider", "a1", "exec sleep 3600"))]);
  }, 600_000);
  afterAll(() => cluster.close(), 60_000);
  beforeEach(({ onTestFailed }) => onTestFailed(async () => console.error(await cluster.describe()), 60_000));

  it("gets its address by DHCP, serves those who use it, and finds and calls what it uses", async () => {
    await expect.poll(() => site.run("cat /run/heard"), patience).toContain("vm-to-");
    await expectAllConnections();
    const card = await inside("vm", "ip -4 address show eth0");
    expect(card).toMatch(/mtu 1280 [^]* inet 10\.1[12]\d\.[\d.]+\/32 /);
    address = /inet ([\d.]+)/.exec(card)?.[1] ?? "";
    expect(await ask("caller-a1", address)).toBe("hello");
  });

  it("refuses a workload that does not use it", async () => {
    expect(await ask("outsider", address)).toContain("Connection refused");
    await expect.poll(() => aether("network", "refusal", "list"), patience).toMatch(/^outsider +vm +7 /m);
  });

  it.each(["away", "back"])("keeps its address and its connections when it migrates %s", async () => {
    const moved = await operator.json<MigrationShown>("workload", "migrate", "vm", "--max-pause", "1s");
    expect(moved).toMatchObject({ pauseMs: expect.any(Number) });
    await expectAllConnections();
    for (const node of agentNames) expect(await ask(`caller-${node}`, address)).toBe("hello");
    for (const host of ofGuest) expect(await ask("vm", host)).toBe("hello");
    expect(await inside("vm", "udhcpc -i eth0 -s /bin/true -f -q -n -T 1 -t 20 2>&1")).toContain(`lease of ${address} `);
    expect(await ask("outsider", address)).toContain("Connection refused");
  });

  it("stays reachable when its migration is cancelled, and leaves no tap at the target", async () => {
    const countTaps = () => site.run("ip -all netns exec ip -brief link show type tun | grep -c '^[di]-'");
    const { id } = await operator.json<{ id: string }>("workload", "migrate", "vm", "--bandwidth", "1MiB", "--detach");
    await expect.poll(countTaps, patience).toBe("4");
    await expectAllConnections();
    await aether("operation", "cancel", id);
    await expect.poll(countTaps, patience).toBe("2");
    await expectAllConnections();
    for (const node of agentNames) expect(await ask(`caller-${node}`, address)).toBe("hello");
  });

  it("keeps its connections and its DHCP server when the agents restart", async () => {
    await cluster.killAgents();
    await expectAllConnections();
    for (const node of agentNames) cluster.startAgent(node);
    const renew = () => inside("vm", "udhcpc -i eth0 -s /bin/true -f -q -n -T 1 -t 20 2>&1");
    await expect.poll(renew, patience).toContain(`lease of ${address} `);
    await expectAllConnections();
  });

  it("leaves no interface, namespace or rule when the nodes' work ends", async () => {
    await cluster.stopWork();
    const left = await site.run("ip -all netns exec sh -c 'ip link; ip rule; ip route; nft list tables'");
    expect(left).not.toMatch(/aether|10\.1[12]\d\.|tun/);
  });
});
