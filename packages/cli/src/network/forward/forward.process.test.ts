/** `aether forward`, typed at a cluster of three members with agents, with Redis as server and client. The tests build on each other. */
import { execFile, spawnSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { buildImage, canRunGuests } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator, type Running } from "../../testing/operator.ts";

const toml = '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[local]\nmember_agents = true\n';
const patiently = { timeout: 60_000, interval: 200 };

/** At the end of its input it answers with that input. */
const mirror = `require("net").createServer({ allowHalfOpen: true }, (socket) => {
  const chunks = [];
  socket.on("error", () => {}).on("data", (chunk) => chunks.push(chunk)).on("end", () => socket.end(Buffer.concat(chunks)));
}).listen(process.env.AETHER_PORT_MIRROR, process.env.AETHER_HOST);`;

const blueprint = (application: string, release: string) => `name = "${application}"
[[services]]
name = "db"
command = '"${process.execPath}" mirror.cjs & exec redis-server --port $PORT --bind $AETHER_HOST --save "" --dbfilename ${release}'
files = [{ path = "mirror.cjs", source = "./mirror.cjs" }]
ports = [{ name = "redis", protocol = "tcp", service = 6379 }, { name = "mirror", protocol = "tcp" }]
cpu = 0.1
memory = "256MiB"
[deployment]
observe = "0s"
healthy_for = "0s"
drain_timeout = "1s"
`;

describe.skipIf(spawnSync("redis-server", ["--version"]).status !== 0)("aether forward", { timeout: 120_000 }, () => {
  const operator = new Operator("forward", toml);
  operator.env["AETHER_VM_NETWORK"] = "isolated";
  const inFolder = (name: string): string => join(operator.folder, name);
  const commands: Running[] = [];
  let main: Running;
  let redisPort = 0;
  let mirrorPort = 0;

  async function deploy(application: string, release: string): Promise<void> {
    writeFileSync(inFolder("app.toml"), blueprint(application, release));
    await operator.succeed("deploy", inFolder("app.toml"));
  }
  async function forward(words: readonly string[], home = operator.home) {
    const command = operator.begin(["forward", ...words, "-o", "json"], { AETHER_HOME: home });
    commands.push(command);
    await command.sees("until Ctrl-C");
    await vi.waitUntil(() => command.stdout().endsWith("\n"), patiently);
    const { listeners } = JSON.parse(command.stdout()) as { listeners: { localPort: number }[] };
    return { command, ports: listeners.map(({ localPort }) => localPort) };
  }
  async function addPerson(name: string, ...flags: string[]): Promise<string> {
    await operator.succeed("operator", "add", name, ...flags, "--file", inFolder(`${name}.pem`));
    await operator.begin(["context", "import", inFolder(`${name}.pem`)], { AETHER_HOME: inFolder(name) }).ended;
    return inFolder(name);
  }
  const redis = async (port: number | undefined, ...words: string[]) =>
    (await promisify(execFile)("redis-cli", ["-p", String(port), ...words])).stdout.trim();
  const releaseAt = async (port: number | undefined) => (await redis(port, "config", "get", "dbfilename")).split("\n")[1];
  async function ping(socket: Socket): Promise<string> {
    socket.write("PING\r\n");
    return String(await once(socket, "data"));
  }
  const dial = (port = 0): Socket => connect({ host: "127.0.0.1", port }).on("error", () => undefined);

  beforeAll(async () => {
    expect(await operator.bootstrap()).toMatchObject({ code: 0 });
    writeFileSync(inFolder("mirror.cjs"), mirror);
    await deploy("blog", "blog");
    await deploy("shop", "one");
    operator.runMs = 600_000;
    const { command, ports } = await forward(["shop/db", "0:6379", "0:mirror"]);
    main = command;
    [redisPort = 0, mirrorPort = 0] = ports;
  }, 180_000);
  afterAll(async () => {
    for (const command of commands) command.process.kill("SIGKILL");
    await operator.dispose();
  }, 60_000);

  it("reaches the service of that application, and records each connection", async () => {
    expect(await releaseAt(redisPort)).toBe("one");
    const history = async () => (await operator.run("cluster", "history", "access/shop-db-r1")).stdout;
    await expect.poll(history, patiently).toMatch(/AccessOpened.*by=admin kind=forward target=redis[^]*AccessClosed.*code=0/);
  });

  it("carries 20 MB each way over a connection that the client has half closed", async () => {
    const sent = randomBytes(20_000_000);
    const digest = (bytes: Buffer): string => createHash("sha256").update(bytes).digest("hex");
    expect(digest(Buffer.concat(await dial(mirrorPort).end(sent).toArray()))).toBe(digest(sent));
  });

  it("carries a pool of 70 connections, beside a command", async () => {
    const pool = Array.from({ length: 70 }, () => dial(redisPort));
    expect(new Set(await Promise.all(pool.map(ping)))).toEqual(new Set(["+PONG\r\n"]));
    await operator.succeed("exec", "shop/db", "true");
    for (const socket of pool) socket.resetAndDestroy();
    await expect.poll(() => redis(redisPort, "info", "clients"), patiently).toContain("connected_clients:1\r");
  });

  it("refuses at once what could never connect", async () => {
    const refusal = async (words: string[], home = operator.home) => {
      const { code, stderr } = await operator.begin(["forward", ...words], { AETHER_HOME: home }).ended;
      return `${code} ${stderr}`;
    };
    expect(await refusal(["db", "0:6379"])).toMatch(/^2 .*ambiguous/);
    expect(await refusal(["shop/db", "0:9999"])).toMatch(/^3 .*shop\/db declares no port 9999\n.*redis \(6379\), mirror/);
    expect(await refusal(["shop/db", `${redisPort}:6379`])).toMatch(/^1 .*it is in use/);
    expect(await refusal(["shop/db", "0:6379"], await addPerson("auditor", "--role", "viewer"))).toMatch(/^4 /);
    await operator.succeed("tenant", "set", "bank", "--cpu", "1");
    expect(await refusal(["shop/db", "0:6379"], await addPerson("ann", "--tenant", "bank"))).toMatch(/^3 /);
  });

  it("revoking a person resets their connections, and ends their command", async () => {
    const { command, ports } = await forward(["shop/db.0", "0:redis"], await addPerson("oncall"));
    const socket = dial(ports[0]);
    await ping(socket);
    const failed = once(socket, "error");
    await operator.succeed("operator", "revoke", "oncall");
    expect(await failed).toMatchObject([{ code: "ECONNRESET" }]);
    dial(ports[0]);
    expect(await command.ended).toMatchObject({ code: exit.failed, stderr: expect.stringContaining("revoked") });
  });

  it("lets a connection wait for an instance, and follows a new release", async () => {
    await operator.succeed("workload", "stop", "shop/db");
    const waiting = releaseAt(redisPort);
    await main.sees("a connection waits");
    await operator.succeed("workload", "start", "shop/db");
    expect(await waiting).toBe("one");
    await deploy("shop", "two");
    expect(await releaseAt(redisPort)).toBe("two");
    expect(main.stderr()).toContain("new connections go to shop-db-r2.0");
  });

  it.skipIf(!canRunGuests)("reaches a port of a QEMU machine", { timeout: 400_000 }, async () => {
    buildImage();
    await operator.succeed("run", join(import.meta.dirname, "../../../../../fixtures/workloads/vm.toml"));
    const { ports } = await forward(["hello-vm", "0:80"]);
    expect(await (await fetch(`http://127.0.0.1:${ports[0]}/`)).text()).toBe("Hello from a virtual machine\n");
    await operator.succeed("workload", "stop", "hello-vm");
  });

  it("works without a leader, and ends with Ctrl-C", async () => {
    const { node } = await operator.json<WorkloadShown>("workload", "show", "shop-db-r2");
    for (const member of ["n1", "n2", "n3"]) if (member !== node) await operator.killMember(member);
    await expect.poll(() => releaseAt(redisPort), patiently).toBe("two");
    const { ports } = await forward(["shop/db", "0:6379"]);
    expect(await releaseAt(ports[0])).toBe("two");
    main.process.kill("SIGINT");
    expect(await main.ended).toMatchObject({ code: exit.interrupted, stderr: expect.stringContaining("note: stale") });
  });
});
