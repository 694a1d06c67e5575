/**
 * One box of an emulated site: a guest with a real agent, LVM on a disk that outlasts power cuts, and `bond0` over two cables to the other
 * box. The agent reaches the members by a third card, so the cables carry only DRBD.
 */
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, truncateSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { bootGuest, drbdArchive, type Guest } from "@aether/node/internal/testing/guest/guest";

/** The UDP ports of this computer at which a cable's two ends are plugged in. */
export interface CableEnd {
  readonly own: number;
  readonly peer: number;
}

export interface BoxOptions {
  readonly name: string;
  /** Of `bond0`. */
  readonly address: string;
  readonly folder: string;
  readonly cables: readonly CableEnd[];
  /** Ports of this computer's loopback that the guest reaches at its own. */
  readonly ports: readonly number[];
  /** The agent's environment. */
  readonly settings: Readonly<Record<string, string>>;
}

const bundles = join(import.meta.dirname, "../../../../node/dist");
export const restic = "/usr/bin/restic";

export class Box {
  readonly name: string;
  readonly address: string;
  /** A change counts from the agent's next start. */
  readonly settings: Record<string, string>;
  readonly #options: BoxOptions;
  #guest: Guest | undefined;
  #scripts: Promise<unknown> = Promise.resolve();

  constructor(options: BoxOptions) {
    this.settings = { ...options.settings };
    this.address = options.address;
    this.name = options.name;
    this.#options = options;
  }

  /** Runs a script as root in /payload, after those before it. The agent's data folder is /data/agent; only /data is kept. */
  run(script: string): Promise<string> {
    const output = this.#scripts.then(() => this.#guest?.run(script) ?? Promise.reject(new Error(`${this.name} is off`)));
    this.#scripts = output.catch(() => undefined);
    return output;
  }

  /** `bond0` has eth1 and eth2, in the mode active-backup with eth1 as its primary. The agent is not started. */
  async powerOn(): Promise<void> {
    const { folder, cables, ports, address } = this.#options;
    const payload = join(folder, "payload");
    const disks = [join(folder, "data.raw"), join(folder, "lvm.raw")];
    const isNew = !existsSync(payload);
    mkdirSync(payload, { recursive: true });
    cpSync(bundles, payload, { recursive: true });
    cpSync(await drbdArchive(), join(payload, "drbd.tar"));
    if (existsSync(restic)) cpSync(restic, join(payload, "restic"));
    writeFileSync(join(payload, "package.json"), '{"type":"module"}');
    for (const disk of isNew ? disks : []) {
      writeFileSync(disk, "");
      truncateSync(disk, 2 ** 30);
    }
    const devices = [
      // A killed QEMU loses the guest's cache and keeps this computer's, so flushes need not reach the disk.
      ...disks.map((disk) => ["-drive", `if=virtio,format=raw,cache=unsafe,file=${disk}`]),
      ...cables.map(({ own, peer }, at) => [
        ["-netdev", `socket,id=cable${at + 1},udp=127.0.0.1:${peer},localaddr=127.0.0.1:${own}`],
        ["-device", `${card},id=eth${at + 1},netdev=cable${at + 1},mac=${macOf(address, at + 1)}`],
      ]),
      ["-monitor", "unix:.monitor,server=on,wait=off"],
    ].flat(2);
    this.#guest = await bootGuest({ folder: payload, programs: [join(import.meta.dirname, "writer.ts")], ports, devices });
    await this.run(`
      tar -xf drbd.tar -C /; hostname ${this.name}; mkdir -p /data /var/lock /var/lib/drbd; ln -s /payload/restic /bin/
      ${isNew ? "mkfs.ext4 -q /dev/vdc; vgcreate -q data /dev/vdd" : ""}
      mount /dev/vdc /data
      modprobe bonding max_bonds=0
      ip link add bond0 type bond mode active-backup miimon 100
      for port in eth1 eth2; do ip link set $port master bond0; done
      ip link set bond0 up type bond primary eth1
      ip address add ${address}/24 dev bond0`);
  }

  /** A power cut. */
  async powerOff(): Promise<void> {
    const guest = this.#guest;
    this.#guest = undefined;
    await guest?.close();
  }

  async startAgent(): Promise<void> {
    const settings = Object.entries({ NODE_COMPILE_CACHE: "/data/cache", AETHER_WORKLOAD_USER: "root", ...this.settings }).map(
      (pair) => pair.join("="),
    );
    await this.run(
      `${settings.join(" ")} setsid node aetherd.js agent --data-dir /data/agent >>/data/agent.log 2>&1 & echo $! >agent.pid`,
    );
  }

  /** Its workloads and DRBD go on. */
  async killAgent(): Promise<void> {
    await this.run("kill -9 $(cat agent.pid); while [ -e /proc/$(cat agent.pid)/exe ]; do sleep 0.2; done");
  }

  agentLog(lines = 60): Promise<string> {
    return this.run(`tail -n ${lines} /data/agent.log`);
  }

  /** The link of eth1 or eth2 at this end. */
  async setLink(cable: 1 | 2, isUp: boolean): Promise<void> {
    if (this.#guest === undefined) return;
    const monitor = connect(join(this.#options.folder, "payload/.monitor"));
    let text = "";
    monitor.on("data", (bytes) => {
      text += bytes.toString();
      // The second prompt follows the command's end.
      if (text.split("(qemu)").length > 2) monitor.destroy();
    });
    monitor.write(`set_link eth${cable} ${isUp ? "on" : "off"}\n`);
    await once(monitor, "close");
  }
}

/** Linux runs LACP only on a port that tells its speed and duplex. */
const card = "virtio-net-pci,romfile=,speed=1000,duplex=full";

const macOf = (address: string, port: number): string => `52:54:00:77:0${address.at(-1)}:0${port}`;
