/** From user data to a daemon that answers: real processes, started by nothing but what a vendor gives its machines. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { make as redact, value as reveal } from "effect/Redacted";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { deriveCa } from "../../base/pki/cluster-ca.ts";
import { clientTls } from "../../base/pki/tls.ts";
import { freePort } from "../../testing/cluster-harness.ts";
import { openMachineRoom, type MachineRoom } from "../../testing/machine-room.ts";
import { makeTestClient } from "../../testing/test-client.ts";
import { makeJoins } from "./joins.ts";
import { enroll } from "./provisioner.ts";
import { TaskStore } from "../../agent/workloads/resources/task-store.ts";
import { agentFolder } from "../configuration/agent-folder.ts";

const cluster = { id: "00112233445566778899aabbccddeeff", name: "prod" };
const secret = "the-cluster-secret-planted-here";
const entry = resolve(import.meta.dirname, "../../../dist/aetherd.js");

describe("a machine of a vendor", () => {
  let folder = "";
  let room: MachineRoom;
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), "aether-room-"));
    room = await openMachineRoom({ folder, entry });
  });
  afterEach(async () => {
    await room.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it.each(["graceful", "hard"] as const)("keeps the records of its agent's tasks over a %s stop", async (how) => {
    room.boot({ id: "srv-1", name: "prod-a1", userData: "" });
    await room.settled();
    const records = new TaskStore(agentFolder(join(folder, "srv-1/var/lib/aetherd-agent"))).path;
    mkdirSync(records, { recursive: true });
    room.stop("srv-1", how);
    await room.settled();
    expect(existsSync(records)).toBe(true);
    room.destroy("srv-1");
    await room.settled();
    expect(existsSync(records)).toBe(false);
  });

  it("becomes a node by its user data and its provisioner, whatever kills it meanwhile, and stays one", async () => {
    const nodePort = await freePort();
    const joins = await makeJoins({
      cluster,
      secret: redact(secret),
      settings: { nodePort, bundleUrl: room.bundleUrl },
      machineOf: ({ size }) => ({ size, image: "debian-12", publicIp: true, networks: [], firewalls: [], sshKeys: [] }),
      daemon: { raft: {}, history: {}, backup: { enabled: false } },
      files: { backupToken: null, providerEnv: null },
    });
    const spec = joins.specOf({ node: "n1", attempt: 1, zone: "a", size: "s" });
    const address = `${room.boot({ id: "srv-1", name: "prod-n1", userData: reveal(spec.userData) })}:${nodePort}`;
    await room.settled();
    const machine = room.machines.get("srv-1");
    if (machine === undefined) throw new Error("it was booted");
    const log = (): string => readFileSync(machine.logFile, "utf8");
    await until(() => log().includes("waiting-for-provisioner"), log);
    const { pid: waiting } = machine;
    if (waiting === null) throw new Error("what waits is a process");
    process.kill(waiting, "SIGKILL");
    await until(() => log().split("waiting-for-provisioner").length === 3, log);

    const seeds = [{ name: "n1", member: 1, address }];
    const identity = joins.identityOf({ node: "n1", member: 1, advertise: address, seeds });
    const provisioner = { address, joinFile: joins.joinFileOf({ node: "n1", attempt: 1 }), identity, withinMs: 60_000 };
    expect(await enroll(provisioner)).toBe("enrolled");
    const ca = await deriveCa(secret, cluster.name);
    const issued = await ca.issue({ clusterId: cluster.id, role: "operator", name: "operator", hosts: [], days: 1 });
    const client = makeTestClient(clientTls({ ca: ca.certificate, ...issued }, { clusterId: cluster.id, name: "n1" }), () => []);
    const lives = (): Promise<boolean> =>
      client.ask("GET", address, "/v1/health/live").then(
        ({ status }) => status === 200,
        () => false,
      );
    await until(lives, log);
    expect(await enroll(provisioner)).toBe("already");

    room.stop("srv-1", "graceful");
    room.start("srv-1");
    await room.settled();
    expect(log()).toContain("why=SIGTERM");
    await until(lives, log);
    expect(await enroll(provisioner)).toBe("already");
    for (const planted of [secret, reveal(joins.joinFileOf({ node: "n1", attempt: 1 }).token)])
      expect(log()).not.toContain(planted);

    client.close();
    const { root, pid } = machine;
    room.destroy("srv-1");
    await room.settled();
    expect([existsSync(root), existsSync(`/proc/${pid}`)]).toEqual([false, false]);
  });
});

async function until(condition: () => boolean | Promise<boolean>, log: () => string): Promise<void> {
  const end = performance.now() + 60_000;
  while (!(await condition())) {
    if (performance.now() > end) throw new Error(`waited a minute; the machine says:\n${log()}`);
    await new Promise((resume) => setTimeout(resume, 25));
  }
}
