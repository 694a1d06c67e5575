/** One flip of `bond0` in an emulated site, as its two operators and a person at each box would see it. */
import assert from "node:assert/strict";
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import type { FlipMode } from "@aether/core/internal/sites/bond-flip/protocol";
import type { Box } from "../../testing/box.ts";
import type { EmulatedSite } from "../../testing/emulated-site.ts";

export const flipFolder = "/data/agent/bond-flip";
const units = "/etc/systemd/network";

/** The boxes have no systemd-networkd, so they get the files by which one would have made their bond. Call it again after a power cut. */
export async function prepareForFlips(site: EmulatedSite): Promise<void> {
  const script = `
    mkdir -p ${units} /run/systemd/netif/links
    printf '[NetDev]\\nName=bond0\\nKind=bond\\n[Bond]\\nMode=active-backup\\nMIIMonitorSec=100ms\\n' >${units}/bond0.netdev
    for port in eth1 eth2; do
      printf '[Match]\\nName=%s\\n[Network]\\nBond=bond0\\n' $port >${units}/$port.network
      echo NETWORK_FILE=${units}/$port.network >/run/systemd/netif/links/$(cat /sys/class/net/$port/ifindex)
    done`;
  await Promise.all([site.a.run(script), site.b.run(script), site.addSecondPerson()]);
}

/** "RUNNING/NEXT BOOT" of each box. */
export function readModes(site: EmulatedSite): Promise<string[]> {
  const script = `
    read mode number </sys/class/net/bond0/bonding/mode
    echo $mode/$(sed -n s/^Mode=//p ${units}/bond0.netdev $(find ${units}/bond0.netdev.d -type f 2>/dev/null) | tail -n 1)`;
  return Promise.all([site.a, site.b].map(async (box) => (await box.run(script)).trim()));
}

export class SiteFlip {
  readonly id: string;
  readonly #site: EmulatedSite;

  private constructor(site: EmulatedSite, id: string) {
    [this.#site, this.id] = [site, id];
  }

  /** Waits until the gates are open, and gives both approvals. The default limits are for real hosts, and too short for emulated ones. */
  static async start(site: EmulatedSite, to: FlipMode, confirmWithin = "5m"): Promise<SiteFlip> {
    const words = ["bond0", "--to", to, "--link-timeout", "20s", "--confirm-within", confirmWithin];
    let digest = "";
    await site.until("the flip has a plan", async () => {
      ({ digest } = await site.operator.json<{ digest: string }>("site", "bond", "plan", ...words));
      return digest;
    });
    const { id, state } = await site.operator.json<OperationAnswer>("site", "bond", "flip", ...words, "--digest", digest);
    assert.equal(state, "unapproved");
    await site.asSecondPerson("operation", "approve", id, digest, "--detach");
    return new SiteFlip(site, id);
  }

  /** Runs `then` in the box as soon as its note of this flip has the text. */
  async whenNoted(box: Box, text: string, then = ":"): Promise<void> {
    await box.run(`until grep -qs '"operation":"${this.id}".*${text}' ${flipFolder}/note.json; do sleep 0.2; done; ${then}`);
  }

  /** The operation, when it has ended. */
  async ended(): Promise<OperationAnswer> {
    const { operator } = this.#site;
    let operation: OperationAnswer | undefined;
    await this.#site.until(`flip ${this.id} ends`, async () => {
      await operator.run("operation", "show", this.id, "--watch");
      operation = await operator.json<OperationAnswer>("operation", "show", this.id);
      return !["running", "stopping"].includes(operation.state);
    });
    return operation ?? assert.fail();
  }
}

/** The longest time, in ms, in which no ping of a got its answer from b during a flip that completes. They are 20 ms apart. */
export async function measureGap(site: EmulatedSite, to: FlipMode): Promise<number> {
  const flip = await SiteFlip.start(site, to);
  await flip.whenNoted(site.a, '"phase":"staged"', `ping -nD -i 0.02 -w 300 ${site.b.address} >pings 2>&1 & echo $! >ping.pid`);
  await flip.whenNoted(site.a, '"isSettled":true', "kill -INT $(cat ping.pid); sleep 1");
  const operation = await flip.ended();
  assert.equal(operation.state, "completed", JSON.stringify(operation.targets));
  const times = [...(await site.a.run("cat pings")).matchAll(/^\[([\d.]+)\] \d+ bytes/gm)].map(([, at]) => 1_000 * Number(at));
  const switched = await site.a.run(`grep -h bond-switched ${flipFolder}/boots/*/trial/output`);
  const at = Date.parse(switched.split(" ", 1)[0] ?? "");
  assert.ok((times[0] ?? at) < at && at < (times.at(-1) ?? at), `the pings do not span the flip: ${switched}`);
  return Math.max(...times.map((time, index) => time - (times[index - 1] ?? time)));
}
