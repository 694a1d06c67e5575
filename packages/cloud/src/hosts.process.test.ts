/** The provider on real logins. Its instances here are a bundle of two tiny files and a unit that only answers. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo, type Server } from "node:net";
import { join } from "node:path";
import { make as redact } from "effect/Redacted";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { toHost, type Host } from "@aether/core/internal/config/hosts-settings";
import { makeHostsProvider } from "./hosts.ts";
import { checkHosts } from "./hosts/checks.ts";
import { HostInstances } from "./hosts/instances.ts";
import { Logins } from "./hosts/logins.ts";
import { dialFromHere } from "./hosts/port-checks.ts";
import { writeFile } from "./hosts/scripts.ts";
import { nodeLabels } from "./contract/labels.ts";
import type { InstanceSpec } from "./contract/provider.ts";
import { conformance } from "./testing/conformance.ts";
import { sudoPassword } from "./testing/hosts/debian-root.ts";
import { HostsLab, labObstacle } from "./testing/hosts/lab.ts";

const obstacle = labObstacle();
const cluster = { id: "0123456789abcdef0123456789abcdef", name: "lab" };
const unit =
  "[Service]\nExecStart=systemd-socket-activate -l 7400 --accept --inetd /bin/echo here\n[Install]\nWantedBy=multi-user.target\n";
const userData = redact(`${writeFile("/etc/systemd/system/aetherd.service", "0644", unit)}systemctl enable aetherd`);
const traces = "find /etc /opt /var/lib -name '*aether*' -prune | sort";

describe.skipIf(obstacle !== null)(`in a lab of hosts${obstacle === null ? "" : ` (skipped: ${obstacle})`}`, () => {
  let lab: HostsLab;
  let logins: Logins;
  let alpha: Host;
  let beta: Host;
  let sha256 = "";
  const relays: Server[] = [];

  /** This process is outside of the lab's network: it reaches the machine's port through one on loopback. */
  async function relayed(name: string, user: string): Promise<Host> {
    const relay = createServer((socket) => {
      spawn(join(lab.bin, "hear"), [name]).stdout.pipe(socket.on("error", () => undefined));
    });
    relays.push(relay);
    await once(relay.listen(0, "127.0.0.1"), "listening");
    const address = `127.0.0.1:${(relay.address() as AddressInfo).port}`;
    return toHost({ name, address, peer_address: name, login: `${user}@${name}`, power_command: `machine ${name}` }, 7400);
  }

  const open = (inventory = [alpha, beta], digest = sha256, records = "records.json"): HostInstances =>
    new HostInstances({
      settings: { inventory, nodePort: 7400, bundleUrl: null },
      records: join(lab.folder, records),
      logins,
      env: lab.env,
      bundleOf: async () => ({ path: join(lab.folder, "tiny.tar.gz"), sha256: digest }),
    });
  const hostFor = (node: string): Host => (node === "n1" ? alpha : beta);
  const specOf = (node: string): InstanceSpec => ({
    key: { cluster: cluster.name, node, attempt: 1 },
    name: node,
    address: hostFor(node).peerAddress,
    labels: nodeLabels(cluster, node),
    userData,
  });
  const refusals = async (hosts: readonly Host[], instances = open()): Promise<readonly string[]> =>
    (await checkHosts(instances, hosts, []))
      .filter(({ ok }) => !ok)
      .map(({ host, check, detail }) => `${host} ${check}: ${detail}`);

  beforeAll(async () => {
    lab = await HostsLab.open([{ name: "alpha" }, { name: "beta" }]);
    lab.wrap("hear", ["timeout", "10", "bash", "-c", 'cat <"/dev/tcp/$0/7400"']);
    logins = new Logins(lab.env, null);
    alpha = await relayed("alpha", "root");
    beta = await relayed("beta", "admin");
    const pack =
      "mkdir -p aether/bin; echo '#!/bin/sh' >aether/bin/node; chmod +x aether/bin/node; : >aether/aetherd.js; tar -czf tiny.tar.gz aether";
    sha256 = (await lab.sh(`${pack}; sha256sum tiny.tar.gz`)).slice(0, 64);
  }, 600_000);

  afterEach(async () => {
    for (const { id, host } of await open().records()) {
      await lab.powerOn(host);
      await open().delete(id);
    }
  });

  afterAll(async () => {
    for (const relay of relays) relay.close();
    await logins.close();
    await lab.close();
  });

  conformance("hosts", async () => ({
    cluster,
    provider: makeHostsProvider(open()),
    another: makeHostsProvider(open()),
    spec: async (node) => specOf(node),
    answers: async ({ name }) => (await dialFromHere(hostFor(name).address, "here")) === null,
    crash: async ({ name }) => void (await lab.on(hostFor(name).name, "kill -9 $(systemctl show -p MainPID --value aetherd)")),
    close: async () => undefined,
  }));

  it("says that power is unsupported until a command is declared", async () => {
    const hosts = open([{ ...alpha, powerCommand: null }]);
    const { instance } = await hosts.ensure(specOf("n1"));
    await expect(hosts.power(instance.id, "stop-hard", AbortSignal.timeout(5_000))).rejects.toMatchObject({
      error: { _tag: "Unsupported" },
    });
    expect(await hosts.get(instance.id)).toMatchObject({ state: "running", canStop: false });
  });

  it("gives the unit the allocator's variables", async () => {
    await open().ensure(specOf("n1"));
    expect(await lab.on("alpha", "systemctl show -p Environment aetherd")).toContain("MALLOC_MMAP_THRESHOLD_=32768");
  });

  it("keeps a user and a mounted data disk that were there before, and empties no share in a volume", async () => {
    onTestFinished(async () => void (await lab.on("alpha", "umount /var/lib/aether; rmdir /var/lib/aether; userdel aether")));
    await lab.on(
      "alpha",
      "useradd aether; mkdir -p /srv/disk/lost+found /var/lib/aether; mount --bind /srv/disk /var/lib/aether",
    );
    const { instance } = await open().ensure(specOf("n1"));
    await lab.on("alpha", "mkdir /var/lib/aether/data; touch /var/lib/aether/data/log");
    // As a member's agent leaves it, with a share that an operator has mounted in a volume.
    const media = "/var/lib/aetherd-agent/volumes/web.0.data/media";
    await lab.on(
      "alpha",
      `touch /etc/systemd/system/aetherd-agent.service; mkdir -p /var/lib/aether/agent /var/lib/aetherd-agent /srv/share
      mount --bind /var/lib/aether/agent /var/lib/aetherd-agent
      mkdir -p ${media}; touch /srv/share/film; mount --bind /srv/share ${media}`,
    );
    await expect(open().delete(instance.id)).rejects.toThrow("volumes/web.0.data/media is a mount point");
    expect(await lab.on("alpha", `ls /srv/share /var/lib/aether/data | grep -c -e film -e log; umount ${media}`)).toBe("2\n");
    await open().delete(instance.id);
    expect(await lab.on("alpha", "ls -d /var/lib/aether*")).toBe("/var/lib/aether\n");
    expect(await lab.on("alpha", `${traces}; ls /var/lib/aether; id -un aether`)).toBe("/var/lib/aether\nlost+found\naether\n");
  });

  it("neither takes nor cleans a host that another cluster has", async () => {
    const { instance } = await open().ensure(specOf("n1"));
    const other = open([alpha], sha256, "other.json");
    expect(await refusals([alpha], other)).toEqual(["alpha leftovers: n1 of a cluster lab is installed"]);
    await expect(other.ensure(specOf("n1"))).rejects.toThrow("an earlier installation has left /etc/aether");
    for (const { id } of await other.records()) await other.delete(id);
    expect(await open().get(instance.id)).toEqual(instance);
  });

  it("does not unpack a bundle with another digest, and goes on with the right one", async () => {
    await expect(open([alpha], "0".repeat(64)).ensure(specOf("n1"))).rejects.toThrow("did not arrive whole");
    expect(await open().ensure(specOf("n1"))).toMatchObject({ created: false, instance: { state: "running" } });
  });

  it("finds a port that is closed in one direction, and leaves nothing behind", async () => {
    onTestFinished(async () => void (await lab.sh("ip netns exec beta nft flush ruleset")));
    await lab.sh(
      "ip netns exec beta nft 'table ip f { chain i { type filter hook input priority 0; ip saddr 192.0.2.11 tcp dport 7400 reject; }; }'",
    );
    expect(await refusals([alpha, beta])).toEqual(["alpha peers: does not reach beta at beta:7400: Connection refused"]);
    expect((await lab.on("beta", traces)) + (await lab.sh("ip netns exec beta ss -Hltn sport 7400"))).toBe("");
  });

  it("finds a route to the wrong machine, and two entries for one machine", async () => {
    expect(await refusals([{ ...alpha, routes: { "beta:7400": "alpha:7400" } }, beta])).toEqual([
      "alpha peers: does not reach beta at alpha:7400: something else answers there",
    ]);
    expect(await refusals([alpha, { ...alpha, name: "twin" }])).toEqual([expect.stringMatching(/port: .*in use/)]);
  });

  it("neither records nor claims a host whose bundle cannot be had", async () => {
    const instances = new HostInstances({ ...open().options, bundleOf: () => Promise.reject(new Error("no registry")) });
    await expect(instances.ensure(specOf("n1"))).rejects.toThrow("no registry");
    expect([await instances.records(), await instances.claimOn(alpha)]).toEqual([[], null]);
  });

  it.each([
    ["guest@alpha", "sudo"],
    ["careful@alpha", "sudo"],
    ["nobody-of-that-name@alpha", "denied"],
    ["ssh://root@alpha:23", "unreachable"],
  ])("tells why %s gives no root shell", async (login, code) => {
    await expect(logins.run({ ...alpha, login }, "try", ":")).rejects.toMatchObject({ error: { code } });
  });

  it("on a terminal, asks for the password of sudo, and tries a failed login again with prompts", async () => {
    const announced: string[] = [];
    const asking = new Logins(lab.env, { announce: (text) => void announced.push(text), askHidden: async () => sudoPassword });
    onTestFinished(() => asking.close());
    expect(await asking.run({ ...alpha, login: "careful@alpha" }, "try", "id -u")).toBe("0\n");
    const closed = { ...alpha, login: "ssh://root@alpha:23" };
    for (let tries = 0; tries < 2; tries++) {
      await expect(asking.run(closed, "try", ":")).rejects.toMatchObject({ error: { code: "unreachable" } });
      await asking.reset(closed);
    }
    expect(announced).toEqual(["logging in to alpha: ssh ssh://root@alpha:23"]);
  });

  it("follows the person's ssh configuration through a jump host, but never past an unknown or changed key", async () => {
    const { config, knownHosts } = lab.sshFiles;
    const known = readFileSync(knownHosts, "utf8");
    const wrong = `${known}changed ${readFileSync(join(lab.folder, "key.pub"), "utf8")}`;
    writeFileSync(knownHosts, wrong);
    appendFileSync(config, "Host inner unknown changed\nHostName beta\nUser admin\nStrictHostKeyChecking no\n");
    appendFileSync(
      config,
      "Host inner\nProxyJump guest@alpha\nHost unknown\nHostKeyAlias unknown\nHost changed\nHostKeyAlias changed\n",
    );
    const run = (login: string) => logins.run({ ...beta, login }, "try", "hostname; id -u");
    expect(await run("inner")).toBe("beta\n0\n");
    expect(await lab.sh("ip netns exec beta ss -Htn sport 22")).toContain("192.0.2.11:");
    await expect(run("unknown")).rejects.toMatchObject({ error: { code: "unknown-host-key" } });
    await expect(run("changed")).rejects.toMatchObject({ error: { code: "changed-host-key" } });
    expect(readFileSync(knownHosts, "utf8")).toBe(wrong);
  });
});
