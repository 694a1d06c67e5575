/** docs/guides/workloads/vm-networks.md with a real guest and a real DHCP server, as a host of the site sees them. */
import { once } from "node:events";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { canMakeLan, declareLan, dhcpClient, Lan } from "@aether/node/internal/agent/workloads/runtime/vm/bridge/testing/lan";
import { buildImage, canRunGuests, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { Operator } from "../../testing/operator.ts";

const cluster = '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n';
const patience = { timeout: 120_000, interval: 1_000 };

describe.skipIf(!canRunGuests || !canMakeLan)("bridged machines", { timeout: 500_000 }, () => {
  let lan: Lan;
  let operator: Operator;

  beforeAll(async () => {
    buildImage();
    lan = await Lan.open();
    operator = new Operator("lan", cluster);
    lan.admit(operator);
    lan.serveDhcp(operator.folder);
    await aether("cluster", "bootstrap", "--config", operator.file);
    await aether(...declareLan);
  }, 400_000);

  afterAll(async () => {
    await operator.run("cluster", "destroy", "--yes", "--volumes");
    await operator.dispose();
    lan.close();
  }, 120_000);

  async function aether(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await operator.run(...words);
    expect(code, `${words.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return stdout.trimEnd();
  }

  /** The guest has no cloud-init that would read a network configuration. */
  const guest = `kernel = "${imageFiles["vmlinuz"]}"\ninitrd = "${imageFiles["initrd"]}"\nmemory = "192MiB"
    cloud_init = { user_data = ${JSON.stringify(dhcpClient)} }`;

  function write(name: string, text: string): string {
    writeFileSync(join(operator.folder, `${name}.toml`), text);
    return join(operator.folder, `${name}.toml`);
  }

  const visit = (address: string): string => lan.run("site", `busybox wget -qO- http://${address}/`).trim();
  const inGuest = (name: string, script: string): Promise<string> => aether("exec", name, "--", "sh", "-c", script);
  const nicOf = async (name: string) => (await operator.json<WorkloadShown>("workload", "show", name)).instances[0]?.nic;
  const resolve = (name: string): Promise<string> => {
    const script = `const r = new dns.promises.Resolver(); r.setServers([process.env.AETHER_DNS]);
      r.resolve4("${name}").then(String, () => "none").then(console.log)`;
    return aether("exec", "client", "--", "node", "-e", script);
  };

  it("does not bridge the NIC that has the node's address", async () => {
    lan.run("nodes", "ip link add name nic0 up type veth peer name nic1; ip address add 198.51.100.2/24 dev nic0");
    await aether("workload", "network", "set", "office", "--interface", "nic0", "--subnet", "198.51.100.0/24");
    const file = write("desk", `${guest}\nnetwork = { name = "office" }`);
    expect(await operator.run("run", file)).toMatchObject({ code: 5, stderr: expect.stringContaining("198.51.100.2") as string });
    expect(lan.run("nodes", "ip link show nic0")).not.toContain("master");
    await aether("workload", "remove", "desk", "--purge", "--yes");
  });

  it("gives a guest an address of the range, although the site has a DHCP server, and names it without a port", async () => {
    const bridgeMac = lan.run("nodes", "ip -brief link show br0");
    expect(await aether("run", write("db", `${guest}\nnetwork = { name = "lan", mac = "00:50:56:9A:01:02" }`))).toMatch(
      /192\.0\.2\.100$/,
    );
    await expect.poll(() => lan.run("site", "busybox ping -c 1 -W 2 192.0.2.100 || :"), patience).toContain("1 packets received");
    expect(lan.run("site", "ip neighbour show 192.0.2.100")).toContain("00:50:56:9a:01:02");
    expect(lan.run("nodes", "ip -brief link show br0")).toBe(bridgeMac);
    await expect.poll(async () => (await operator.run("exec", "db", "--", "true")).code, patience).toBe(0);
    expect(await inGuest("db", "ls /sys/class/net; ip route")).toMatch(/^eth0\nlo\ndefault via 192\.0\.2\.1 /);
    expect(await aether("workload", "show", "db")).toMatch(/db\.0 +lan +00:50:56:9a:01:02 +192\.0\.2\.100 +cluster/);

    await aether("run", write("client", 'command = ["sleep", "900"]'));
    await expect.poll(() => resolve("db.service.aether"), patience).toBe("192.0.2.100");
  });

  it("finds a tenant's lease, and checks, names and routes to the guest there", async () => {
    await aether("tenant", "set", "shop");
    await aether("ingress", "open", "n1");
    const blueprint = `name = "shop"\ntenant = "shop"\ndeployment = { healthy_for = "0s" }
      [[services]]\nname = "web"\n${guest}\nnetwork = { name = "lan", address = "dhcp" }
      command = "echo hello >/run/index.html; exec httpd -f -p 80 -h /run"
      ports = [{ to = 80 }]\nhealth = { path = "/", interval = "30s", timeout = "30s" }\nroutes = [{ host = "shop.localhost" }]`;
    await aether("deploy", write("shop", blueprint));
    const { address, source } = (await nicOf("web")) ?? {};
    expect([source, address]).toEqual(["dhcp", expect.stringMatching(/^192\.0\.2\.2[0-4]\d$/)]);
    expect(visit(`${address}`)).toBe("hello");
    expect(lan.run("nodes", "busybox wget -qO- --header 'Host: shop.localhost' http://127.0.0.1:8080/")).toBe("hello\n");
    await expect.poll(() => resolve("web.0.instance.aether"), patience).toBe(address);
  });

  it("keeps both addresses through a restart of the agent, which then answers DHCP again", async () => {
    const before = await nicOf("web");
    const agent = operator.instances("agent-instances")[0]?.process ?? expect.unreachable();
    signalProcess(agent, "SIGKILL");
    await awaitEnd(agent, 10_000);
    expect(visit(`${before?.address}`)).toBe("hello");
    await aether("cluster", "start");
    await expect.poll(async () => (await operator.run("exec", "db", "--", "true")).code, patience).toBe(0);
    expect(await inGuest("db", "udhcpc -i eth0 -s /bin/true -f -q -n -t 60 -T 1 2>&1")).toContain(
      "lease of 192.0.2.100 obtained",
    );
    expect([await nicOf("web"), visit(`${before?.address}`)]).toEqual([before, "hello"]);
  });

  it("runs each QEMU as a user of its own, without privileges", () => {
    const tasks = globSync(join(operator.clusterFolder, "**/tasks/{db,web}*/pid"));
    const statuses = tasks.map((file) => readFileSync(`/proc/${Number.parseInt(readFileSync(file, "utf8"), 10)}/status`, "utf8"));
    for (const status of statuses) expect(status).toMatch(/^Name:\s+qemu[^]*^Uid:(?:\s\d{10}){4}$[^]*^CapPrm:\s0+$/m);
    expect(new Set(statuses.map((status) => /^Uid:.*/m.exec(status)?.[0])).size).toBe(2);
  });

  it("lets a tenant's guest send only as itself, also during a firewall's reload", async () => {
    const { address, mac } = (await nicOf("web")) ?? {};
    const counters = {
      own: `ether saddr ${mac} ip saddr ${address} udp dport 9`,
      address: `ether saddr ${mac} ip saddr 192.0.2.100`,
      arp: `ether saddr ${mac} arp saddr ip 192.0.2.100`,
      mac: "ether saddr 02:00:00:00:00:99",
      tagged: `ether saddr ${mac} ether type 0x8100`,
      server: `ether saddr ${mac} udp sport 67`,
    };
    const rules = Object.entries(counters).map(([name, match]) => `${match} counter comment "${name}"`);
    lan.run(
      "site",
      `nft 'table netdev seen { chain in { type filter hook ingress device eth0 priority 0; ${rules.join("; ")}; }; }'`,
    );
    const frame = (hex: string): string =>
      `printf '${hex.replaceAll(/[ :]/g, "").padEnd(120, "0").replaceAll(/../g, "\\x$&")}' | socat -u - INTERFACE:eth0`;
    const datagram = `45 00 001c 0000 0000 40 11 0000 ${Buffer.from(`${address}`.split(".").map(Number)).toString("hex")} c0000201 0009 000a 0008`;
    const send = `set -e; ip address add 192.0.2.100/32 dev eth0
      arping -U -c 1 -w 1 -I eth0 192.0.2.100 || :
      echo | socat -u - UDP:192.0.2.1:9,bind=192.0.2.100
      ip address del 192.0.2.100/32 dev eth0
      echo | socat -u - UDP:192.0.2.1:10,sp=67
      ${frame(`ffffffffffff 020000000099 0800 ${datagram}`)}
      ${frame(`ffffffffffff ${mac} 8100 0014 0800 ${datagram}`)}
      echo | socat -u - UDP:192.0.2.1:9`;
    // As if the agent were slow to restore the rules.
    const flushing = lan.start("nodes", ["sh", "-c", "trap exit TERM; while nft flush ruleset; do echo; sleep 0.2; done"]);
    await once(flushing.stdout, "data");
    await inGuest("web", send).finally(() => flushing.kill("SIGTERM"));
    await once(flushing, "exit");
    await expect.poll(() => lan.run("nodes", "nft list tables netdev").trim().split("\n"), patience).toHaveLength(3);
    await inGuest("web", send);
    const arrived = () =>
      Array.from(lan.run("site", "nft list table netdev seen").matchAll(/packets [1-9].*"(\w+)"/g), ([, name]) => name);
    await expect.poll(arrived, patience).toEqual(["own"]);
  });

  it("shows what a guest claims by its guest agent, and keeps its name where it was", async () => {
    const { address } = (await nicOf("web")) ?? {};
    await inGuest("db", `ip -4 address flush dev eth0; ip address add ${address}/24 dev eth0`);
    await expect
      .poll(() => aether("workload", "network", "show", "lan"), { ...patience, interval: 5_000 })
      .toContain(`db.0 claims ${address}, which does not count: it was given 192.0.2.100`);
    expect(await resolve("db.service.aether")).toBe("192.0.2.100");
  });

  it("leaves nothing on the node, and keeps a stopped machine's address", async () => {
    await aether("workload", "stop", "db");
    await aether("app", "remove", "shop", "--yes");
    await expect.poll(() => lan.run("nodes", "ip link; nft list tables netdev"), patience).not.toMatch(/\ba[ed]-/);
    expect(await aether("workload", "network", "show", "lan")).toMatch(/db\.0 .* 192\.0\.2\.100 +cluster/);
  });
});
