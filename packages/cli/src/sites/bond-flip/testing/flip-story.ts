/** Flips of a real bond under faults, while the site's writer writes through DRBD over it. Each part leaves both ends in active-backup. */
import assert from "node:assert/strict";
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import type { FlipMode } from "@aether/core/internal/sites/bond-flip/protocol";
import type { Box } from "../../testing/box.ts";
import type { EmulatedSite } from "../../testing/emulated-site.ts";
import { flipFolder, measureGap, prepareForFlips, readModes, SiteFlip } from "./site-flip.ts";

/** The site needs its writer, and all three members. */
export async function flipStory(site: EmulatedSite): Promise<void> {
  await prepareForFlips(site);
  for (const part of [oneEndNeverFlips, agentsDieAndCableIsPulled, killedAtEachStep]) await part(site);
}

const both = (mode: string): readonly string[] => [mode, mode];

async function expectEnd(site: EmulatedSite, flip: SiteFlip, state: string, mode: FlipMode): Promise<OperationAnswer> {
  const operation = await flip.ended();
  assert.equal(operation.state, state, JSON.stringify(operation.targets));
  assert.deepEqual(await readModes(site), both(`${mode}/${mode}`));
  await site.writesGoOn();
  return operation;
}

const switchesOf = async (box: Box): Promise<readonly string[]> =>
  (await box.run(`cat ${flipFolder}/boots/*/trial/output`)).match(/(?<=bond-switched .*"mode":")[^"]+/g) ?? [];

/** On b, `ip` takes the commands and does nothing. */
export async function oneEndNeverFlips(site: EmulatedSite): Promise<void> {
  const wrapper = "/usr/local/sbin/ip";
  await site.b.run(`
    mkdir -p /usr/local/sbin
    printf '#!/bin/sh\\n[ "$1" != -force ] || exec cat\\nexec %s "$@"\\n' $(command -v ip) >${wrapper}; chmod +x ${wrapper}`);
  const { targets } = await expectEnd(site, await SiteFlip.start(site, "balance-rr"), "rolled-back", "active-backup");
  await site.b.run(`rm ${wrapper}`);
  assert.match(JSON.stringify(targets), /does not take the mode balance-rr|the other end has gone back/);
  assert.deepEqual(await switchesOf(site.a), ["balance-rr", "active-backup"]);
}

/** No agent runs from before the flip until both ends are back. The pulled cable is the one that they would go back to. */
export async function agentsDieAndCableIsPulled(site: EmulatedSite): Promise<void> {
  const [flip, boxes] = [await SiteFlip.start(site, "balance-rr", "30s"), [site.a, site.b]];
  await Promise.all(boxes.map((box) => flip.whenNoted(box, '"hasTried":true', "kill -9 $(cat agent.pid)")));
  await Promise.all(boxes.map((box) => flip.whenNoted(box, '"phase":"\\(verified\\|reverted\\)"')));
  assert.deepEqual(await readModes(site), both("balance-rr/active-backup"));
  await site.setCable(1, false);
  await Promise.all(boxes.map((box) => flip.whenNoted(box, '"isSettled":true')));
  assert.deepEqual(await readModes(site), both("active-backup/active-backup"));
  await site.a.run(`ping -c 1 -w 30 ${site.b.address}`);
  await site.setCable(1, true);
  await Promise.all(boxes.map((box) => box.startAgent()));
  await expectEnd(site, flip, "rolled-back", "active-backup");
}

/** Then it flips back without faults, and what a bond loses when it goes down must be there again. */
export async function killedAtEachStep(site: EmulatedSite): Promise<void> {
  await site.a.run(`
    ip route add 10.88.0.0/24 via ${site.b.address}; ip address add fd77::1/64 dev bond0 nodad; ip route add fd88::/64 via fd77::2`);
  const readSetup = () =>
    site.a.run("ip route; ip -6 route show fd88::/64; ip -o address show bond0 scope global; cat /sys/class/net/bond0/address");
  const [before, flip] = [await readSetup(), await SiteFlip.start(site, "balance-rr")];
  let leaders = Promise.resolve();
  const killAt = async (box: Box, steps: readonly string[]): Promise<void> => {
    for (const step of steps) {
      const begun = `grep -q 'info step operation=${flip.id} .*step=\\(${step}\\|revert\\) '`;
      await box.run(`tail -n +1 -f /data/agent.log | { ${begun}; kill -9 $(cat agent.pid); }`);
      leaders = leaders.then(() => replaceLeader(site));
      await Promise.all([leaders, box.startAgent()]);
    }
  };
  await Promise.all([killAt(site.a, ["arm", "confirm"]), killAt(site.b, ["stage", "flip", "persist"])]);
  await expectEnd(site, flip, "completed", "balance-rr");
  await measureGap(site, "active-backup");
  assert.deepEqual([await readModes(site), await readSetup()], [both("active-backup/active-backup"), before]);
  await site.writesGoOn();
}

async function replaceLeader(site: EmulatedSite): Promise<void> {
  const leader = await site.leader();
  await site.operator.killMember(leader);
  await site.until("another member leads", async () => ![leader, null].includes(await site.leader()));
  await site.aether("cluster", "start");
}
