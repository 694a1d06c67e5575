/**
 * `node routed-story.ts ENGINE`: real tunnels under real routers, on hosts whose iptables deny by default. It prints each step, and fails
 * unless the tunnels are those of ENGINE.
 */
import assert from "node:assert/strict";
import { waitUntil } from "@aether/system/internal/wait";
import { routerNamespace } from "../../router/names.ts";
import { NamespaceSite, type SiteNode } from "./namespace-site.ts";

const [engine] = process.argv.slice(2);
const site = new NamespaceSite("real");
const { members } = site;
const nodes = new Map<string, SiteNode>();
const large = "large ".repeat(20_000);
const inRouter = (name: string, command: string) => site.run(`ip netns exec ${routerNamespace(`/run/data/${name}`)} ${command}`);
const onHost = (name: string, script: string) => site.run(`ip netns exec host-${name} sh -ec '${script}'`);
const print = (text: string): void => void process.stdout.write(`${Math.round(process.uptime())} s: ${text}\n`);

async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  assert.ok(await waitUntil(holds, 90_000, { everyMs: 1_000 }), `not within 90 s: ${what}`);
  print(what);
}

async function add(...[name, roles, uplink]: Parameters<NamespaceSite["add"]>): Promise<SiteNode> {
  const node = await site.add(name, roles, uplink);
  nodes.set(name, node);
  await onHost(
    name,
    "ip6tables -A INPUT -p ipv6-icmp -j ACCEPT; ip6tables -P INPUT DROP; iptables -P INPUT DROP; iptables -P FORWARD DROP",
  );
  await node.ask("startInstance");
  assert.equal(node.report?.engine, engine);
  print(`${name} has a router`);
  return node;
}

const expectCall = (from: SiteNode, to: string) =>
  until(`a large request reaches ${to}`, () => from.ask("echoes", members.instanceOf(to), large));

async function rotate(name: string, caller: SiteNode): Promise<void> {
  const node = nodes.get(name);
  const oldKeys = Object.values(node?.report?.keys ?? {});
  await caller.ask("startLoad", members.instanceOf("right"));
  members.change(name, { rotation: 9 });
  site.sendViews();
  await until(`${name} has new keys`, () => node?.report?.rotated === 9);
  const load = await caller.ask("endLoad");
  print(JSON.stringify(load));
  assert.equal(load?.failed, 0);
  const known = await inRouter("left", "wg show all peers");
  assert.ok(!oldKeys.some((key) => known.includes(key)));
}

async function runStory(): Promise<void> {
  await site.open();
  const relay = await add("relay", { relaySlot: 0 });
  const left = await add("left", { isRelayed: true }, "nat");
  const right = await add("right", { isRelayed: true }, "nat");
  await expectCall(relay, "left");
  await expectCall(left, "right");
  await expectCall(right, "left");
  assert.equal((await left.ask("status", "right"))?.via, "relay");
  for (const name of ["right", "relay"]) await rotate(name, left);

  await onHost("relay", "ip address add 2001:db8::1/64 dev eth0 nodad");
  await expectCall(await add("six", {}, "ipv6"), "relay");
  await expectCall(relay, "six");
  assert.equal((await relay.ask("status", "six"))?.endpoint, "[2001:db8::4]:7401");

  await right.ask("removeNetwork");
  const readRest = () => onHost("right", "ip link; ip rule; ip route; nft list ruleset; iptables -S; ip6tables -S; ss -uan");
  await until("right has nothing left", async () => !/aether|10\.112\.|7401/.test(await readRest()));
}

try {
  await runStory();
} catch (error) {
  for (const [name, { report, warnings }] of nodes)
    print(`${name}: ${JSON.stringify({ report, warnings })}\n${await inRouter(name, "sh -c 'wg; ip route'").catch(String)}`);
  throw error;
} finally {
  site.close();
}
process.exit(0);
