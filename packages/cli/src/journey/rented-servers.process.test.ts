/**
 * The rented-servers test: a Compose project with PostgreSQL on three hosts that have only public addresses, ufw and a real container
 * engine. A visitor writes and reads back all the time, and a stranger scans. The steps build on each other; see docs/internals/testing.md.
 */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { keptSecondsMax, publishedPort, RentedServers, rentedObstacle, servers } from "./testing/rented/servers.ts";
import { Stranger } from "./testing/rented/stranger.ts";
import { NotesVisitor } from "./testing/rented/visitor.ts";

const obstacle = rentedObstacle();
const isShort = process.env["AETHER_TESTS"] === "short";
const patiently = { timeout: 60_000, interval: 200 };

const sshPort = 22;
/** Of ssh, of an entrance, and of a member. The member takes only mutual TLS, there and at `agentPort`. */
const publicPorts = [sshPort, 80, 443, 7400];
const agentPort = 8400;

let rented: RentedServers;
let visitor: NotesVisitor;
let stranger: Stranger;
let hasFailed = false;

const addressesOf = (...names: readonly string[]): readonly string[] =>
  servers.filter(({ name }) => names.includes(name)).map(({ address }) => address);

/** Waits until the visitor has been served through every entrance without a failure, and forgets the failures until then. */
async function untilServed(): Promise<void> {
  let goal = visitor.visits + visitor.entrances.length;
  let lastFailures: readonly string[] = [];
  const progress = (): string => {
    if (visitor.failures.length > 0) {
      lastFailures = visitor.failures.splice(0);
      goal = visitor.visits + visitor.entrances.length;
    }
    return visitor.visits >= goal ? "served" : `not served: ${lastFailures.join("\n")}`;
  };
  await expect.poll(progress, patiently).toBe("served");
}

/** A step may lose no acknowledged write. It may fail no visit either, unless it ends with {@link untilServed}. */
function step(title: string, act: () => Promise<void>, form: "always" | "long" = "always"): void {
  it.skipIf(form === "long" && isShort)(title, { timeout: 400_000 }, async () => {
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
    const hosts = servers.map(({ address }) => `--host admin@${address}`).join(" ");
    await rented.aether(`cluster init ${rented.operator.file} ${hosts}`);
    await rented.aether(`cluster bootstrap --config ${rented.operator.file}`);
    await rented.aether("node label n1 database=yes");
  });

  step("a Compose project runs under podman and Docker, and serves through every entrance", async () => {
    await rented.aether(`deploy ${rented.composeFile} --wait`);
    expect(await rented.lab.on("alpha", "podman ps --format {{.Names}}")).toContain("aether-db");
    expect(await rented.lab.on("beta", "docker ps --format {{.Names}}")).toContain("aether-cache");
    visitor.begin(addressesOf("alpha", "beta", "gamma"));
    await untilServed();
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
      const ofMember = [...publicPorts, agentPort];
      const ofWeb = [...publicPorts, publishedPort, agentPort];
      expect(open).toEqual({ alpha: ofMember, beta: ofWeb, gamma: ofWeb, delta: [sshPort] });
      await untilServed();
    },
    "long",
  );
}

function lastScan(): void {
  step("a stranger reaches only ssh, the entrances, the members and the published port", async () => {
    const ofWeb = [...publicPorts, publishedPort];
    expect(await stranger.scan()).toEqual({ alpha: publicPorts, beta: ofWeb, gamma: ofWeb, delta: [sshPort] });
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
  lastScan();
});
