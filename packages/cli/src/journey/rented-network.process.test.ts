/**
 * A cluster of the previous release on the rented servers is upgraded and turns the private network on, while its Compose project serves a
 * visitor. The steps build on each other; see docs/internals/testing.md.
 */
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../base/terminal/failure.ts";
import { builtCommand } from "../testing/built-command.ts";
import { previousFixture } from "../testing/release-fixtures.ts";
import { installReleaseWithNode } from "../testing/releases.ts";
import { captureSecrets, networkTracesScript, visitorSecrets } from "./testing/rented/network.ts";
import { keptSecondsMax, publishedPort, RentedServers, rentedObstacle, servers } from "./testing/rented/servers.ts";
import { NotesVisitor } from "./testing/rented/visitor.ts";

const obstacle = rentedObstacle();
const patiently = { timeout: 60_000, interval: 500 };
const members = servers.slice(0, 3);
const addresses = members.map(({ address }) => address);

/** Neither names the database in `uses`. The container gets an interface, and the process stays in the host's network. */
const outsiders = {
  report: 'image = "./notes.tar"\ncommand = ["sleep", "100000"]\nmemory = "64MiB"\nconstraints = { nodes = ["n3"] }',
  script: 'command = ["sleep", "infinity"]\nconstraints = { nodes = ["n2"] }',
};

/** A Compose file makes its unpublished ports private. This file leaves that to the cluster. */
const queue = `name = "queue"
image = "./notes.tar"
command = ["redis-server", "--save", ""]
cpu = 0.1
memory = "64MiB"
constraints = { nodes = ["n1"] }
[[ports]]
protocol = "tcp"
to = 6379
`;

let rented: RentedServers;
let visitor: NotesVisitor;
let hasFailed = false;

const onMembers = (script: string) => Promise.all(members.map(({ name }) => rented.lab.on(name, script)));

/** A step may fail no visit, unless it ends with {@link NotesVisitor.untilServed}. */
function step(title: string, act: () => Promise<void>): void {
  it(title, { timeout: 400_000 }, async () => {
    if (hasFailed) throw new Error("an earlier step has failed");
    hasFailed = true;
    try {
      await act();
      expect(visitor.failures).toEqual([]);
    } catch (error) {
      process.stderr.write(await rented.describe());
      throw error;
    }
    hasFailed = false;
  });
}

const capture = (): Promise<readonly string[]> => captureSecrets(rented, visitor);

function turningOn(): void {
  step(
    `under ${previousFixture.version} a file without [network] gives no protection: the project's cookies and SQL cross the wire in clear`,
    async () => {
      rented.operator.command = installReleaseWithNode(previousFixture, join(rented.operator.folder, "previous"));
      const hosts = servers.map(({ address }) => `--host admin@${address}`).join(" ");
      await rented.aether(`cluster init ${rented.operator.file} ${hosts}`);
      const written = readFileSync(rented.operator.file, "utf8");
      writeFileSync(
        rented.operator.file,
        written.replaceAll(/^(?:mode|private_ports|protect_disk|standard_packages) = .*\n/gm, ""),
      );
      await rented.aether(`cluster bootstrap --config ${rented.operator.file}`);
      await rented.aether("node label n1 database=yes");
      await rented.aether(`deploy ${rented.composeFile} --wait`);
      visitor.begin(addresses);
      await visitor.untilServed();
      expect(await capture()).toEqual(visitorSecrets);
    },
  );

  step("the upgrade loses no request, and leaves the network off", async () => {
    rented.operator.command = builtCommand;
    await rented.aether("cluster upgrade --yes");
    await rented.aether("cluster upgrade --yes --finalize");
    expect(await rented.aether("cluster status")).not.toContain("not at version");
    expect(Object.values(await rented.operator.run("health")).join("\n")).toMatch(/not encrypted.*aether cluster protect/s);
    expect(await rented.aether(`cluster apply ${rented.operator.file}`)).toContain("has all that");
    expect(await capture()).toEqual(visitorSecrets);
  });

  step("one command closes the ports and opens the tunnels behind ufw, and loses no request", async () => {
    await rented.lab.on("gamma", "dpkg --purge wireguard-tools wireguard-go");
    await rented.aether(`run ${rented.writeFile("notes/queue.toml", queue)}`);
    const [host, port] = (await rented.findAddressOf("queue")).split(":");
    // ufw does not protect a container's port from the spare server, which is no node.
    const callQueue = () =>
      rented.lab.on("delta", `timeout 3 bash -c 'echo >/dev/tcp/${host}/${port}' && echo open || echo closed`);
    await expect.poll(callQueue, patiently).toContain("open");
    await rented.aether("cluster protect --yes");
    await expect.poll(callQueue, patiently).toContain("closed");
    await rented.aether("workload remove queue --yes");
    await visitor.untilVisited();
    expect(await rented.aether(`cluster apply ${rented.operator.file}`)).toContain("has all that");
    expect((await rented.operator.run("health")).stdout).not.toContain("cluster protect");
    await expect.poll(async () => (await rented.aether("network")).match(/^n\d +n\d +direct/gm), patiently).toHaveLength(6);
    await expect.poll(capture, patiently).toEqual([]);
    expect(await rented.aether("network refusal list")).toContain("no refused connections");
  });

  step("enforcing loses no request", async () => {
    expect(await rented.aether("network enforce --yes")).toContain("aether workload restart notes/db");
    expect(await capture()).toEqual([]);
    // Long enough for three checks to fail, if they did not come from the agent's own address.
    await sleep(8_000);
    expect(await rented.aether("workload show cache")).toContain("1 of 1 ready");
  });

  step("a restart gives the containers of both engines interfaces, and the published port stays at the nodes", async () => {
    expect(await rented.aether("workload restart notes/web")).not.toContain("does not answer");
    await visitor.untilVisited();
    expect(visitor.failures).toEqual([]);
    expect(await rented.findAddressOf("web")).toMatch(/^192\.0\.2\.1[23]:8000$/);
    for (const address of addresses.slice(1))
      expect(await visitor.readNotes(`${address}:${publishedPort}`)).toContain(visitor.acknowledged[0]);

    for (const service of ["cache", "db"]) await rented.aether(`workload restart notes/${service}`);
    await visitor.untilServed();
    expect(await rented.findAddressOf("db")).toMatch(/^10\.[\d.]+:5432$/);
    expect(await capture()).toEqual([]);
  });
}

function enforced(): void {
  step("workloads without uses cannot connect to the database, and are listed with the missing line", async () => {
    for (const [name, keys] of Object.entries(outsiders))
      await rented.aether(`run ${rented.writeFile(`notes/${name}.toml`, `name = "${name}"\ncpu = 0.1\n${keys}\n`)}`);
    const [host = ""] = (await rented.findAddressOf("db")).split(":");
    const attempts = { report: ["psql", "--host", host, "--list"], script: ["bash", "-c", `echo >/dev/tcp/${host}/5432`] };
    for (const [name, words] of Object.entries(attempts)) {
      expect((await rented.operator.run("exec", name, "--", ...words)).stderr).toContain("Connection refused");
      await expect
        .poll(() => rented.aether("network refusal list"), patiently)
        .toMatch(new RegExp(`${name} +notes/db +5432 .*refused +in ${name}: uses = \\["notes/db"\\]`));
    }
  });

  step("a check connects on the declared ways, and names the line that another lacks", async () => {
    for (const way of ["web db", "web cache", "entrance web"])
      expect(await rented.aether(`network check ${way}`)).toMatch(/^connect +passed/m);
    expect(await rented.aether("network check report db", exit.failed)).toContain('in report: uses = ["notes/db"]');
  });

  step("the operator's psql reaches the database through a forward", async () => {
    const forward = rented.operator.begin(["forward", "db", "15432:5432"]);
    try {
      await forward.sees("forwarding to db");
      rented.lab.wrap("operator-psql", ["psql", "--host", "127.0.0.1", "--port", "15432", "--username", "postgres"]);
      const query = ["--no-align", "--tuples-only", "--command", "select number from notes"];
      const { stdout } = await promisify(execFile)(join(rented.lab.bin, "operator-psql"), query);
      expect(stdout.split("\n")).toContain(String(visitor.acknowledged[0]));
    } finally {
      forward.process.kill("SIGINT");
      await forward.ended;
    }
  });

  step("no request is lost without members, while the agents restart and while they are stopped", async () => {
    for (const change of ["stop aetherd", "restart aetherd-agent", "stop aetherd-agent", "start aetherd aetherd-agent"]) {
      await onMembers(`systemctl ${change}`);
      await visitor.untilVisited(5);
    }
    await expect.poll(() => rented.aether("network check web db"), patiently).toMatch(/^connect +passed/m);
    expect(await visitor.missing()).toEqual([]);
  });

  step("destroy leaves no namespace, interface, route or rule", async () => {
    await visitor.leave();
    expect(await rented.lab.on("beta", networkTracesScript)).toContain("aether0");
    await rented.aether("cluster destroy --yes --volumes");
    expect(await onMembers(networkTracesScript)).toEqual(["", "", ""]);
  });
}

describe.skipIf(obstacle !== null)(
  `the private network on rented servers${obstacle === null ? "" : ` (skipped: ${obstacle})`}`,
  () => {
    beforeAll(async () => {
      rented = await RentedServers.rent({ hasPrivateNetwork: false });
      visitor = await NotesVisitor.arrive(rented.lab);
    }, 900_000);
    afterAll(
      async () => {
        if (hasFailed && process.env["AETHER_KEEP_LAB"] === "yes") await rented.keepForInspection();
        await visitor.leave();
        await rented.close();
      },
      (keptSecondsMax + 60) * 1_000,
    );

    turningOn();
    enforced();
  },
);
