/**
 * A site of two emulated boxes, a and b, joined by two cables. Its three members run on this computer, where they cost far less: a test
 * that lets a box die kills a member with it, and the third is the witness.
 */
import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { waitFor } from "../../base/terminal/wait.ts";
import { Operator } from "../../testing/operator.ts";
import { Box } from "./box.ts";

/** What the workload `writer` has told this computer. */
export interface Writes {
  acknowledged: number;
  starts: number;
  /** Each start that found fewer records than were acknowledged, or a damaged one. */
  readonly losses: string[];
}

const clusterFile = '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n';

export class EmulatedSite {
  readonly operator = new Operator("site", clusterFile);
  readonly writes: Writes = { acknowledged: 0, starts: 0, losses: [] };
  readonly #boxes: Box[] = [];
  readonly #listener = createServer((socket) => {
    createInterface({ input: socket.unref() })
      .on("line", (line) => this.#record(line))
      .on("error", () => {});
  });

  get hostA(): Box {
    return this.#boxes[0] ?? assert.fail("the site has not started");
  }

  get hostB(): Box {
    return this.#boxes[1] ?? assert.fail("the site has not started");
  }

  /** Boots both boxes, and waits until their agents have joined. `prepare` runs before a box's agent starts. */
  async start({ prepare, ports = [] }: { prepare?: (box: Box) => Promise<unknown>; ports?: readonly number[] } = {}) {
    this.operator.runMs = 900_000;
    await once(this.#listener.listen(0, "127.0.0.1"), "listening");
    await this.aether("cluster", "bootstrap", "--config", this.operator.file);
    const ends = await freeUdpPorts(4);
    for (const [at, name] of ["a", "b"].entries()) {
      const words = ["agent", "token", "create", "--name", name];
      const { token, addresses } = await this.operator.json<{ token: string; addresses: string[] }>(...words);
      const address = `10.77.0.${at + 1}`;
      const storage = { AETHER_LVM: "data", AETHER_DRBD: address, AETHER_DRBD_SECRET: "of-the-emulated-site" };
      const box = new Box({
        name,
        address,
        folder: join(this.operator.folder, name),
        cables: [0, 2].map((cable) => ({ own: ends[cable + at] ?? 0, peer: ends[cable + 1 - at] ?? 0 })),
        ports: [...addresses.map((each) => Number(each.split(":")[1])), this.#port, ...ports],
        settings: { AETHER_JOIN: addresses.join(","), AETHER_TOKEN: token, ...storage },
      });
      this.#boxes.push(box);
    }
    const boot = async (box: Box): Promise<void> => {
      await box.powerOn();
      await prepare?.(box);
      await box.startAgent();
      await box.run("until grep -q 'info joined' /data/agent.log; do sleep 2; done");
    };
    await Promise.all(this.#boxes.map(boot));
  }

  /** Runs the command, which must succeed. Resolves with all that it has printed. */
  async aether(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.operator.run(...words);
    assert.equal(code, 0, `aether ${words.join(" ")}\n${stderr}${stdout}`);
    return `${stderr}${stdout}`;
  }

  /** Call it before an operation that needs two people is requested. It may be repeated. */
  async addSecondPerson(): Promise<void> {
    const file = join(this.operator.folder, "ann.pem");
    if (existsSync(file)) return;
    await this.aether("operator", "add", "ann", "--file", file);
    await this.asSecondPerson("context", "import", file);
  }

  async asSecondPerson(...words: readonly string[]): Promise<void> {
    const { code, stderr } = await this.operator.begin(words, { AETHER_HOME: join(this.operator.folder, "ann") }).ended;
    assert.equal(code, 0, `aether ${words.join(" ")}\n${stderr}`);
  }

  async leader(): Promise<string> {
    return (await this.operator.json<{ leader: string }>("cluster", "status")).leader;
  }

  /** Asks every 3 s, for 10 minutes. A failure counts as "not yet". */
  until(what: string, isSo: () => unknown): Promise<true> {
    return waitFor<true>({ what, withinMs: 600_000, everyMs: 3_000 }, async () => {
      try {
        return (await isSo()) ? { ready: true } : { waiting: "not yet" };
      } catch (error) {
        return { waiting: String(error) };
      }
    });
  }

  /** Pulls or plugs the cable between the boxes' eth1, or their eth2. */
  async setCable(cable: 1 | 2, isPlugged: boolean): Promise<void> {
    await Promise.all(this.#boxes.map((box) => box.setLink(cable, isPlugged)));
  }

  /** The workload `writer` on the DRBD volume writer.0.data. It runs on when it is cut off, because an emulated agent can miss its lease. */
  async startWriter(): Promise<void> {
    const file = join(this.operator.folder, "writer.toml");
    const command = ["/bin/node", "/payload/writer.mjs", "${volumes:data}/records", String(this.#port)];
    const volume = '[[volumes]]\nname = "data"\npath = "data"\nsize = "16MiB"\ndriver = "drbd"\n';
    writeFileSync(file, `name = "writer"\ncommand = ${JSON.stringify(command)}\nwhen_cut_off = "run"\n${volume}`);
    await this.aether("run", file, "--detach");
    await this.writesGoOn();
  }

  /** Waits for further acknowledged writes, and fails if any was ever lost. */
  async writesGoOn(): Promise<void> {
    const before = this.writes.acknowledged;
    await this.until("the writer writes", () => this.writes.losses.length > 0 || this.writes.acknowledged > before + 2);
    assert.deepEqual(this.writes.losses, []);
  }

  async dispose(): Promise<void> {
    await Promise.all(this.#boxes.map((box) => box.powerOff()));
    this.#listener.close();
    await this.operator.dispose();
  }

  get #port(): number {
    return (this.#listener.address() as AddressInfo).port;
  }

  #record(line: string): void {
    const [word, number] = line.split(" ");
    const { writes } = this;
    if (word === "acknowledged") return void (writes.acknowledged = Math.max(writes.acknowledged, Number(number)));
    writes.starts++;
    if (word !== "found" || Number(number) < writes.acknowledged) writes.losses.push(`${line} of ${writes.acknowledged}`);
  }
}

async function freeUdpPorts(count: number): Promise<readonly number[]> {
  const sockets = Array.from({ length: count }, () => createSocket("udp4").bind(0, "127.0.0.1"));
  await Promise.all(sockets.map((socket) => once(socket, "listening")));
  const ports = sockets.map((socket) => socket.address().port);
  await Promise.all(sockets.map((socket) => once(socket.close(), "close")));
  return ports;
}
