/** One flip of `bond0` in an emulated site, as its two operators and a person at each box would see it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import type { FlipMode } from "@aether/core/internal/sites/bond-flip/protocol";
import { networkdArchive } from "@aether/node/internal/testing/guest/guest";
import type { Box } from "../../testing/box.ts";
import type { EmulatedSite } from "../../testing/emulated-site.ts";

export const flipFolder = "/data/agent/bond-flip";
const units = "/etc/systemd/network";

/** The defaults are for real hosts, and too short for emulated ones. */
const patientLimits = { linkTimeout: "2m", confirmWithin: "8m" };

/** Starts a site whose bonds a real systemd-networkd makes and manages, and gives it a second person. */
export async function startForFlips(site: EmulatedSite): Promise<void> {
  const archive = await readFile(await networkdArchive());
  const server = createServer((_request, response) => response.end(archive));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  await site.start({ ports: [port], prepare: (box) => installNetworkd(box, port) }).finally(() => server.close());
  await site.addSecondPerson();
}

async function installNetworkd(box: Box, port: number): Promise<void> {
  await box.run(`
    wget -qO- http://127.0.0.1:${port}/ | tar -x -C /
    echo systemd-network:x:998:998::/:/bin/false >>/etc/passwd; printf '%032d\\n' ${box.address.at(-1)} >/etc/machine-id
    mkdir -p ${units}; cd ${units}
    printf '[NetDev]\\nName=bond0\\nKind=bond\\n[Bond]\\nMode=active-backup\\nMIIMonitorSec=100ms\\n' >bond0.netdev
    printf '[Match]\\nName=bond0\\n[Network]\\nAddress=${box.address}/24\\n' >bond0.network
    printf '[Match]\\nName=eth1\\n[Network]\\nBond=bond0\\nPrimarySlave=true\\n' >eth1.network
    printf '[Match]\\nName=eth2\\n[Network]\\nBond=bond0\\n' >eth2.network`);
  await bootNetwork(box);
}

/** Makes the bond from its files, as a boot does. With a /sys that it cannot write, systemd-networkd does not wait for udev. */
export async function bootNetwork(box: Box): Promise<void> {
  await box.run(`
    [ ! -e networkd.pid ] || kill -9 $(cat networkd.pid)
    ip link delete bond0; rm -rf /run/systemd/netif; mkdir -p /run/systemd
    export LD_LIBRARY_PATH=/opt/networkd SYSTEMD_LOG_TARGET=console
    setsid unshare -m sh -c 'mount -o remount,bind,ro /sys; exec /opt/networkd/systemd-networkd' >>/data/networkd.log 2>&1 &
    echo $! >networkd.pid
    tries=0
    until grep -qs '^ADMIN_STATE=configur' /run/systemd/netif/links/$(cat /sys/class/net/bond0/ifindex 2>/dev/null) &&
      [ $(wc -w </sys/class/net/bond0/bonding/slaves) = 2 ]; do
      [ $((tries += 1)) -lt 200 ] || { tail /data/networkd.log; exit 1; }; sleep 0.5
    done`);
}

/** "RUNNING/NEXT BOOT". */
export async function readMode(box: Box): Promise<string> {
  const output = await box.run(`
    read mode number </sys/class/net/bond0/bonding/mode
    echo $mode/$(sed -n s/^Mode=//p ${units}/bond0.netdev $(find ${units}/bond0.netdev.d -type f 2>/dev/null) | tail -n 1)`);
  return output.trim();
}

/** The changes of the mode in the box's latest flip, with their times by its clock. */
export async function readSwitches(box: Box): Promise<readonly { at: number; mode: string }[]> {
  const output = await box.run(`cat ${flipFolder}/boots/*/trial/output`);
  return [...output.matchAll(/^(\S+) bond-switched .*"mode":"([^"]+)/gm)].map(([, at = "", mode = ""]) => ({
    at: Date.parse(at),
    mode,
  }));
}

export class SiteFlip {
  readonly id: string;
  readonly #site: EmulatedSite;
  readonly #digest: string;

  private constructor(site: EmulatedSite, id: string, digest: string) {
    this.#site = site;
    this.id = id;
    this.#digest = digest;
  }

  /** Waits until the gates are open, and gives the first approval. */
  static async request(site: EmulatedSite, to: FlipMode, limits: Partial<typeof patientLimits> = {}): Promise<SiteFlip> {
    const { linkTimeout, confirmWithin } = { ...patientLimits, ...limits };
    const words = ["bond0", "--to", to, "--link-timeout", linkTimeout, "--confirm-within", confirmWithin];
    let operation: OperationAnswer | undefined;
    await site.until("the flip is requested", async () => {
      const { digest } = await site.operator.json<{ digest: string }>("site", "bond", "plan", ...words);
      return (operation = await site.operator.json<OperationAnswer>("site", "bond", "flip", ...words, "--digest", digest));
    });
    assert.equal(operation?.state, "unapproved");
    return new SiteFlip(site, operation.id, operation.digest);
  }

  static async start(...request: Parameters<typeof SiteFlip.request>): Promise<SiteFlip> {
    return (await SiteFlip.request(...request)).approve();
  }

  async approve(): Promise<this> {
    await this.#site.asSecondPerson("operation", "approve", this.id, this.#digest, "--detach");
    return this;
  }

  /** Waits until the box's note of this flip matches the pattern, or has its outcome in effect. */
  async untilNoted(box: Box, pattern = '"isSettled":true'): Promise<void> {
    const isNoted = `grep -Eqs '"operation":"${this.id}".*(${pattern}|"isSettled":true)' ${flipFolder}/note.json`;
    await box.run(`until ${isNoted}; do sleep 1; done`);
  }

  /** Waits for the operation's end, and resolves with the causes that it names. */
  async endsAs(wanted: string): Promise<string> {
    const { operator, hostA, hostB } = this.#site;
    const show = () => operator.json<OperationAnswer>("operation", "show", this.id);
    await this.#site.until(`flip ${this.id} ends`, async () => {
      await operator.run("operation", "show", this.id, "--watch");
      return (await show()).endedAt !== null;
    });
    const { state, targets } = await show();
    const causes = targets.map(({ node, why }) => `${node}: ${why}`).join("\n");
    if (state === wanted) return causes;
    const logs = [hostA, hostB].map((box) => box.run(`tail -n 15 /data/agent.log ${flipFolder}/boots/*/trial/output || :`));
    return assert.fail([`the flip has ended as ${state}, not ${wanted}`, causes, ...(await Promise.all(logs))].join("\n"));
  }
}

/**
 * The longest time, in ms, in which no ping of a got its answer from b, from a second before the change until a has settled. They are 20 ms
 * apart. The flip must complete.
 */
export async function measureGap(site: EmulatedSite, to: FlipMode): Promise<number> {
  const flip = await SiteFlip.start(site, to);
  await flip.untilNoted(site.hostA, '"phase"');
  await site.hostA.run(`ping -nD -i 0.02 -w 300 ${site.hostB.address} >pings 2>&1 & echo $! >ping.pid`);
  await flip.untilNoted(site.hostA);
  const pings = await site.hostA.run("kill -INT $(cat ping.pid); sleep 1; cat pings");
  await flip.endsAs("completed");
  const [{ at } = assert.fail("a has not changed its mode")] = await readSwitches(site.hostA);
  const times = [...pings.matchAll(/^\[([\d.]+)\] \d+ bytes/gm)].map(([, seconds]) => 1_000 * Number(seconds));
  const first = times.findLastIndex((time) => time < at - 1_000);
  assert.ok(first >= 0 && times.some((time) => time > at + 1_000), `the pings do not span the flip:\n${pings.slice(-400)}`);
  return Math.max(...times.slice(first + 1).map((time, index) => time - (times[first + index] ?? time)));
}
