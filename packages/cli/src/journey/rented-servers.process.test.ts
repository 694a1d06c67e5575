/**
 * The rented-servers test: a Compose project with PostgreSQL on three hosts that have only public addresses, ufw and a real container
 * engine, and on a fourth behind NAT. The cluster is new, so its private network enforces from the start. A visitor writes and reads back
 * all the time, and a stranger scans. The steps build on each other; see docs/internals/testing.md.
 */
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { ContainerEngine } from "@aether/cloud/internal/testing/hosts/container-hosts";
import type { NetworkStatus } from "@aether/core/internal/network/status/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { exit } from "../base/terminal/failure.ts";
import { emptyAndShrinkGroup, formGroup } from "./testing/rented/group.ts";
import { checkAndFixHosts } from "./testing/rented/host-check.ts";
import { logInWithKnownHosts } from "./testing/rented/known-hosts.ts";
import { captureSecrets, networkTracesScript } from "./testing/rented/network.ts";
import { homeServer, keptSecondsMax, publishedPort, RentedServers, rentedObstacle, servers } from "./testing/rented/servers.ts";
import { Stranger } from "./testing/rented/stranger.ts";
import { NotesVisitor } from "./testing/rented/visitor.ts";

const obstacle = rentedObstacle();
const isShort = process.env["AETHER_TESTS"] === "short";
const patiently = { timeout: 120_000, interval: 200 };

const sshPort = 22;
/** Of ssh, of an entrance, and the two of a member, which take only TLS. */
const publicPorts = [sshPort, 80, 443, 7400, 8400];
const portsWithWeb = [...publicPorts, publishedPort].toSorted((a, b) => a - b);
/** For a scan that takes a fifth of the time: the public ports, and the range from which nodes choose the others. */
const portsInUse = [...portsWithWeb, "20000-31999"].join(",");

/** The README names three servers. This is what `cluster init` would write for the fourth, delta. */
const spareEntry = '\n[[hosts]]\naddress = "192.0.2.14"\nlogin = "admin@192.0.2.14"\n\n';

/** A second workload with a volume, which only n1 can run. */
const diaryFile = `name = "diary"
command = ["sh", "-c", "echo dear diary >data/entry; exec sleep infinity"]
cpu = 0.1
constraints = { nodes = ["n1"] }
volumes = [{ name = "data", path = "data", size = "8MiB" }]
`;

/** Of another tenant. */
const rivalFile = `name = "rival"
tenant = "rival"
image = "./notes.tar"
command = ["sleep", "100000"]
cpu = 0.1
memory = "64MiB"
constraints = { nodes = ["n3"] }
`;

/** Nothing listens at this port of a server's own loopback. */
const missingImage = `image: 127.0.0.1:5999/notes@sha256:${"0".repeat(64)}`;

let rented: RentedServers;
let visitor: NotesVisitor;
let stranger: Stranger;
let hasFailed = false;

const addressOf = (server: string): string => servers.find(({ name }) => name === server)?.address ?? "";
const addressesOf = (...names: readonly string[]): readonly string[] => names.map(addressOf);
const onServers = (names: readonly string[], script: string) => Promise.all(names.map((name) => rented.lab.on(name, script)));

/** A step may lose no acknowledged write. It may fail no visit either, unless it ends with {@link NotesVisitor.untilServed}. */
function step(title: string, act: () => Promise<void>, form: "always" | "long" = "always"): void {
  it.skipIf(form === "long" && isShort)(title, { timeout: 700_000 }, async () => {
    if (hasFailed) throw new Error("an earlier step has failed");
    hasFailed = true;
    await act().catch(async (error: unknown) => {
      process.stderr.write(await rented.describe());
      throw error;
    });
    hasFailed = false;
    expect(visitor.failures.splice(0)).toEqual([]);
    if (visitor.acknowledged.length > 0) expect(await visitor.missing()).toEqual([]);
  });
}

function firstDay(): void {
  step("the cluster forms behind firewalls that are opened as the manual says", async () => {
    await rented.typeFromReadme("cluster init", rented.operator.file);
    appendFileSync(rented.operator.file, `${spareEntry}${homeServer.entry}`);
    const printed = await rented.typeFromReadme("cluster bootstrap", rented.operator.file);
    expect(printed).not.toMatch(/not encrypted|not in the private network|tunnel port/);
    expect(printed).toMatch(/^host check: \d+ passed(?!.* failed)/m);
    await rented.aether("node label n1 database=yes");
  });

  step("a machine behind NAT joins, and the preflight says that it gets no datagram", async () => {
    expect(await rented.aether("cluster scale --agents 1 --host home")).toContain("home, tunnel port: UDP 7401 gets nothing");
    rented.editCompose("scale: 2", "scale: 3");
    rented.editCompose("nodes: [n2, n3]", "nodes: [n2, n3, a1]");
  });

  step("ssh accepts each node by the keys that the cluster prints, and no other host", () => logInWithKnownHosts(rented));

  step("the hosts are checked, and an admin installs the package that one lacks", () => checkAndFixHosts(rented));

  step("a Compose project runs under podman and Docker, and serves through every entrance", async () => {
    await rented.typeFromReadme("deploy", rented.composeFile);
    expect(await rented.lab.on("alpha", "podman ps --format {{.Names}}")).toContain("aether-db");
    expect(await rented.lab.on("beta", "docker ps --format {{.Names}}")).toContain("aether-cache");
    visitor.begin(addressesOf("alpha", "beta", "gamma"));
    await visitor.untilServed();
  });

  step("the published port serves under both engines", async () => {
    for (const address of addressesOf("beta", "gamma"))
      expect(await visitor.readNotes(`${address}:${publishedPort}`)).toContain(visitor.acknowledged[0]);
  });

  step(
    "without ufw, a stranger still reaches no port of a container that Compose keeps private",
    async () => {
      await rented.onEach("ufw disable");
      const open = await stranger.scan();
      await rented.onEach("ufw --force enable");
      expect(open).toEqual({ alpha: publicPorts, beta: portsWithWeb, gamma: portsWithWeb, delta: [sshPort] });
      await visitor.untilServed();
    },
    "long",
  );
}

/** The database's container, which changes with each of its starts. */
const findDatabase = (server: string, engine: ContainerEngine): Promise<string> =>
  rented.lab.on(server, `${engine} ps --quiet --filter name=aether-db | grep .`);

function privateNetwork(): void {
  const readNodes = async () => (await rented.operator.json<NetworkStatus>("network")).nodes;
  const query = (host: string) => rented.operator.run("exec", "rival", "--", "psql", "--host", host, "--command", "table notes");

  step("the machine behind NAT serves and is served, and no cookie or SQL can be read between the servers", async () => {
    expect((await readNodes()).filter(({ isBehindNat }) => isBehindNat)).toMatchObject([{ name: "a1" }]);
    const { instances } = await rented.operator.json<WorkloadShown>("workload", "show", "web");
    const atHome = instances.find(({ node }) => node === "a1")?.fullName;
    for (const way of [`entrance ${atHome}`, `${atHome} db`])
      expect(await rented.aether(`network check ${way}`)).toMatch(/^connect +passed/m);
    expect(await captureSecrets(rented, visitor)).toEqual([]);
  });

  step("a second tenant connects to the database only once that is shared with it", async () => {
    const database = await findDatabase("alpha", "podman");
    const [host = ""] = (await rented.findAddressOf("db")).split(":");
    await rented.aether("tenant set rival --cpu 1");
    await rented.aether(`run ${rented.writeFile("notes/rival.toml", rivalFile)}`);
    expect((await query(host)).stderr).toContain("Connection refused");

    const withUses = rented.writeFile("notes/rival.toml", `${rivalFile}uses = ["notes/db"]\n`);
    expect((await rented.operator.run("run", withUses)).stderr).toContain("there is no service notes/db");
    rented.editCompose("image: ./notes.tar", "image: ./notes.tar\n      shared_with: [rival]");
    await rented.aether(`deploy ${rented.composeFile} --wait`);
    await rented.aether(`run ${withUses}`);
    await expect.poll(async () => Object.values(await query("notes-db")).join("\n"), patiently).toMatch(/\(\d+ rows\)/);
    expect(await findDatabase("alpha", "podman")).toBe(database);
  });

  step(
    "every node rotates its keys, and no request is lost",
    async () => {
      const readKey = () => rented.lab.on("home", "sha256sum $(find /var/lib/aether* -path '*/network/keys.json' | grep .)");
      const before = await readKey();
      await rented.aether("network rotate-keys");
      expect(await readKey()).not.toBe(before);
      await visitor.untilVisited(2);
    },
    "long",
  );

  step(`no request is lost without members, for ${isShort ? "ten seconds" : "five minutes"}`, async () => {
    const halfMs = isShort ? 5_000 : 150_000;
    await onServers(["alpha", "beta", "gamma"], "systemctl stop aetherd");
    await sleep(halfMs);
    await onServers(["alpha", "beta", "gamma"], "systemctl restart aetherd-agent");
    await sleep(halfMs);
    await visitor.untilVisited();
    await onServers(["alpha", "beta", "gamma"], "systemctl start aetherd");
    await expect.poll(() => rented.aether("network check web db"), patiently).toMatch(/^connect +passed/m);
  });

  step(
    "the database's host loses power, and is back in the network after its boot",
    async () => {
      await rented.lab.powerOff("alpha");
      // A machine of the lab keeps its network namespace, and a real one would lose these rules.
      await rented.lab.sh("ip netns exec alpha nft flush ruleset");
      await rented.lab.powerOn("alpha");
      await visitor.untilServed();
      expect(await captureSecrets(rented, visitor)).toEqual([]);
    },
    "long",
  );
}

function withoutQuorum(): void {
  let database = "";

  step(
    "the quorum is lost while an update waits for its image, and the agents restart",
    async () => {
      database = await findDatabase("alpha", "podman");
      // The update must still be open two steps later, where a person takes it back.
      const file = rented.writeComposeWithDatabase([missingImage, "deployment: { healthy_within: 30m }"]);
      await rented.aether(`deploy ${file} --detach`);
      await expect
        .poll(() => rented.aether("workload show db"), patiently)
        .toMatch(/db\.0 runs on, because n1 cannot load revision \d+: cannot load the image/);
      await onServers(["beta", "gamma"], "systemctl stop aetherd");
      await onServers(["alpha", "beta", "gamma"], "systemctl restart aetherd-agent");
      await expect.poll(() => rented.aether("workload list"), patiently).toContain("note: stale");
      await visitor.untilVisited();
    },
    "long",
  );

  step(
    "without a quorum, private ports stay closed when all rules are flushed while the agents are stopped",
    async () => {
      // Debian's file flushes the rules of ufw and of the engines too. `systemctl restart nftables` loads it.
      await onServers(["alpha", "beta"], "systemctl stop aetherd-agent && nft --file /etc/nftables.conf");
      const ofWeb = [sshPort, 80, 443, publishedPort];
      expect(await stranger.scan(portsInUse)).toEqual({
        alpha: publicPorts,
        beta: ofWeb,
        gamma: ofWeb,
        delta: [sshPort],
      });
      const { alpha = [], beta = [] } = await stranger.scan(portsInUse, "IPv6");
      expect([...alpha, ...beta].filter((port) => port === sshPort || !publicPorts.includes(port))).toEqual([sshPort, sshPort]);

      await onServers(["alpha", "beta", "gamma"], "ufw reload");
      // A restart of Docker also ends its containers, which the agent must start again.
      await rented.lab.on("beta", "systemctl restart docker");
      await onServers(["alpha", "beta"], "systemctl start aetherd-agent");
      await visitor.untilServed();
    },
    "long",
  );

  step(
    "with the quorum back, the update is taken back, and the database has never restarted",
    async () => {
      await onServers(["beta", "gamma"], "systemctl start aetherd");
      await expect.poll(() => rented.aether("setting set quorum back"), patiently).toBeDefined();
      await rented.aether("app rollback db");
      expect(await findDatabase("alpha", "podman")).toBe(database);
      await visitor.untilServed();
    },
    "long",
  );
}

function replacement(): void {
  const replaceByDelta = `node replace n1 --host ${addressOf("delta")} --yes`;
  const forgottenVolume = "/var/lib/aetherd-agent/volumes/old.0.data";

  step("the database's host is not replaced while no other node can take its volume", async () => {
    const printed = await rented.aether(replaceByDelta, exit.rejected);
    expect(printed).toContain("db.0.db-data cannot move");
    expect(printed).toMatch(/volume notes\/db\.0\.db-data is deleted \(.*256 MiB on n1, no backup\)/);
    await visitor.untilVisited();
  });

  step("nor is it replaced while it lacks rsync", async () => {
    await rented.aether("node label n2 database=yes");
    await rented.lab.on("alpha", "mv /usr/bin/rsync /root/");
    const printed = await rented.aether(replaceByDelta, exit.rejected);
    await rented.lab.on("alpha", "mv /root/rsync /usr/bin/");
    expect(printed).toContain("db.0.db-data cannot move: it cannot be sent");
    expect(printed).toMatch(/rsync.*aether node check --fix/);
  });

  step("the database's host is replaced, and neither an acknowledged write nor an open request is lost", async () => {
    await rented.lab.on("alpha", `mkdir ${forgottenVolume} && echo precious >${forgottenVolume}/rows`);
    const before = visitor.acknowledged.length;
    const endOfEntrance = visitor.keepRequestOpen(addressOf("alpha"));
    const printed = await rented.aether(replaceByDelta);
    // With 7 curl says that it could not connect. A request that was cut has another number.
    expect(await endOfEntrance).toContain("curl: (7)");
    expect(printed).toContain("db.0.db-data has moved");
    expect(printed).toContain("(it has data of volume old.0.data); later: aether cluster host clean");
    visitor.entrances = addressesOf("delta", "beta", "gamma");
    await visitor.untilServed();
    expect(visitor.acknowledged.length).toBeGreaterThan(before + visitor.entrances.length);
  });

  step("its old host keeps data that the cluster has forgotten, until that is given up by name", async () => {
    const clean = `cluster host clean ${addressOf("alpha")}`;
    expect(await rented.aether(clean, exit.rejected)).toMatch(
      /volume old\.0\.data is deleted \(\d+ KiB on 192\.0\.2\.11, no backup\)/,
    );
    expect(await rented.lab.on("alpha", `cat ${forgottenVolume}/rows`)).toBe("precious\n");
    await rented.aether(`${clean} --confirm-volume old.0.data`);
    const traces = "find /var/lib -maxdepth 1 -name 'aether*'; podman ps --quiet; nft list tables | grep private || true";
    expect(await rented.lab.on("alpha", `${traces}\n${networkTracesScript}`)).toBe("");
  });
}

function failedUpdate(): void {
  step(
    "an update whose image Docker cannot get says why, and the database goes on serving",
    async () => {
      const database = await findDatabase("beta", "docker");
      const file = rented.writeComposeWithDatabase([missingImage, "deployment: { healthy_within: 10s }"]);
      expect(await rented.aether(`deploy ${file} --wait`, exit.failed)).toMatch(
        /n2 could not load db\.0: cannot load the image: .*127\.0\.0\.1:5999/,
      );
      expect(await findDatabase("beta", "docker")).toBe(database);
      await visitor.untilVisited();
    },
    "long",
  );
}

function deadServer(): void {
  const replaceByAlpha = `node replace n1 --host ${addressOf("alpha")} --yes`;
  const clean = `cluster host clean ${addressOf("delta")}`;
  const readDiary = (): Promise<string> => rented.lab.on("delta", "cat /var/lib/aetherd-agent/volumes/diary.0.data/entry");

  step(
    "a dead server is replaced only when its volume is given up by name",
    async () => {
      await rented.aether(`run ${rented.writeFile("diary.toml", diaryFile)}`);
      await expect.poll(readDiary, patiently).toBe("dear diary\n");
      visitor.entrances = addressesOf("beta", "gamma");
      await visitor.untilVisited();
      await rented.lab.powerOff("delta");
      await expect.poll(() => rented.aether("node list"), patiently).toMatch(/n1 .*lost/);
      expect(await rented.aether(replaceByAlpha, exit.rejected)).toMatch(
        /volume diary\.0\.data is deleted \(.*8 MiB on n1, no backup\)/,
      );
      expect(await rented.aether(`${replaceByAlpha} --confirm-volume diary.0.data`)).toContain(
        "aether volume remove diary.0.data",
      );
      visitor.entrances = addressesOf("alpha", "beta", "gamma");
      await visitor.untilServed();
    },
    "long",
  );

  step(
    "when that server comes back, cleaning it erases the volume only by name",
    async () => {
      await rented.lab.powerOn("delta");
      expect(await rented.aether(clean, exit.rejected)).toMatch(
        /volume diary\.0\.data is deleted \(\d+ KiB on 192\.0\.2\.14, no backup\)/,
      );
      expect(await readDiary()).toBe("dear diary\n");
      await rented.aether(`${clean} --confirm-volume diary.0.data`);
      await expect(readDiary()).rejects.toThrow("No such file");
    },
    "long",
  );
}

function peerGroup(): void {
  step("a group of containers starts in order, finds its peers, and has an address for its primary", () => formGroup(rented));
  step("an emptied member stays in that group, and one that is scaled away leaves it", () => emptyAndShrinkGroup(rented), "long");
}

function lastScan(): void {
  step("a stranger reaches only ssh, the entrances, the members and the published port", async () => {
    const portsOf = (address: string): readonly number[] => (visitor.entrances.includes(address) ? publicPorts : [sshPort]);
    const expected = {
      alpha: portsOf(addressOf("alpha")),
      beta: portsWithWeb,
      gamma: portsWithWeb,
      delta: portsOf(addressOf("delta")),
    };
    expect(await stranger.scan()).toEqual(expected);
  });
}

describe.skipIf(obstacle !== null)(`on rented servers${obstacle === null ? "" : ` (skipped: ${obstacle})`}`, () => {
  beforeAll(async () => {
    rented = await RentedServers.rent();
    visitor = await NotesVisitor.arrive(rented.lab);
    stranger = await Stranger.arrive(rented.lab);
  }, 900_000);
  afterAll(
    async () => {
      await visitor.leave();
      if (hasFailed && process.env["AETHER_KEEP_LAB"] === "yes") await rented.keepForInspection();
      await rented.close();
    },
    (keptSecondsMax + 60) * 1_000,
  );

  firstDay();
  privateNetwork();
  withoutQuorum();
  replacement();
  failedUpdate();
  deadServer();
  peerGroup();
  lastScan();
});
