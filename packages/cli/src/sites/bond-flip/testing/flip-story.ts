/** Flips of a real bond under faults, while the site's writer writes through DRBD over it. The parts run in the order of this file. */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import type { FlipMode } from "@aether/core/internal/sites/bond-flip/protocol";
import type { SiteStatus } from "@aether/core/internal/sites/status/status";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import type { Box } from "../../testing/box.ts";
import { oneCopy } from "../../testing/drbd-story.ts";
import type { EmulatedSite } from "../../testing/emulated-site.ts";
import { bootNetwork, flipFolder, measureGap, readMode, readSwitches, SiteFlip } from "./site-flip.ts";

const old = "active-backup";
const tried = "balance-rr";
const wrapper = "/usr/local/sbin/ip";
const killAgent = "kill -9 $(cat /payload/agent.pid)";

const onBoth = <A>({ hostA, hostB }: EmulatedSite, work: (box: Box) => Promise<A>): Promise<A[]> =>
  Promise.all([hostA, hostB].map(work));
const writersNode = async ({ operator }: EmulatedSite) =>
  (await operator.json<VolumeShown>("volume", "show", "writer.0.data")).node;
const switchesOf = async (box: Box): Promise<readonly string[]> => (await readSwitches(box)).map(({ mode }) => mode);

/** Runs the script in the box at each change of the mode, before `ip` gets the commands in $batch. So a fault meets that very moment. */
const beforeSwitch = (box: Box, script: string): Promise<string> =>
  box.run(`mkdir -p /usr/local/sbin; ip=$(PATH=/usr/bin:/usr/sbin command -v ip); cat >${wrapper} <<END; cat >>${wrapper} <<'END'
#!/bin/sh
ip=$ip
END
[ "$1" = -force ] || exec $ip "$@"
batch=$(cat)
case $batch in *"mode ${tried}"*) mode=new;; *) mode=old;; esac
${script}
echo "$batch" | $ip "$@"
END
chmod +x ${wrapper}`);

async function untilWhole(site: EmulatedSite): Promise<void> {
  await onBoth(site, (box) => box.run("until grep -q 'cs:Connected .*ds:UpToDate/UpToDate' /proc/drbd; do sleep 1; done"));
  await site.until(
    "the site is healthy",
    async () => (await site.operator.json<SiteStatus>("site", "status")).phase === "multi-node",
  );
  await site.writesGoOn();
}

/** Resolves with the causes that the operation names. */
async function expectEnd(site: EmulatedSite, flip: SiteFlip, state: string, mode: FlipMode): Promise<string> {
  const causes = await flip.endsAs(state);
  assert.deepEqual(await onBoth(site, readMode), [`${mode}/${mode}`, `${mode}/${mode}`]);
  await onBoth(site, (box) => box.run(`rm -f ${wrapper}`));
  return causes;
}

export async function twoCopies(site: EmulatedSite): Promise<void> {
  await oneCopy(site);
  const words = ["site", "replicate", "--max-latency", "10s"];
  const { digest } = await site.operator.json<{ digest: string }>(...words, "--dry-run");
  const { id } = await site.operator.json<OperationAnswer>(...words, "--digest", digest);
  await site.asSecondPerson("operation", "approve", id, digest);
  await untilWhole(site);
}

/** A bond that goes down loses its routes, its addresses of IPv6, and with its last port its MAC address. Returns the check that a has them. */
async function addSetup(site: EmulatedSite): Promise<() => Promise<unknown>> {
  await site.hostA.run(`
    ip route replace 10.88.0.0/24 via ${site.hostB.address}
    ip address replace fd77::1/64 dev bond0 nodad; ip route replace fd88::/64 via fd77::2`);
  const read = () =>
    site.hostA.run(
      "ip route; ip -6 route show fd88::/64; ip -o address show bond0 scope global; cat /sys/class/net/bond0/address",
    );
  const before = await read();
  return async () => {
    await site.hostA.run(`until grep -q '"isClosed":true' ${flipFolder}/note.json; do sleep 1; done`);
    assert.equal(await read(), before);
  };
}

/** The bonds are deleted, and systemd-networkd makes them again. */
async function expectBoot(site: EmulatedSite, mode: FlipMode): Promise<void> {
  await onBoth(site, bootNetwork);
  assert.deepEqual(await onBoth(site, readMode), [`${mode}/${mode}`, `${mode}/${mode}`]);
  await untilWhole(site);
}

export async function oneEndNeverFlips(site: EmulatedSite): Promise<void> {
  const expectSetup = await addSetup(site);
  await beforeSwitch(site.hostB, "exit");
  const causes = await expectEnd(site, await SiteFlip.start(site, tried), "rolled-back", old);
  assert.match(causes, /does not take the mode balance-rr/);
  assert.deepEqual(await switchesOf(site.hostA), [tried, old]);
  await expectSetup();
  await untilWhole(site);
}

/** The cable is the active one, to which the ends would go back. It is pulled before the approval, and in a second flip at the change. */
export async function cableIsPulled(site: EmulatedSite): Promise<void> {
  const early = await SiteFlip.request(site, tried);
  await site.setCable(1, false);
  await site.until("both ends tell it", async () => {
    const { nodes } = await site.operator.json<SiteStatus>("site", "status");
    return nodes.every(({ bonds }) => !("unknown" in bonds) && bonds[0]?.ports.some(({ up }) => !up));
  });
  assert.match(await expectEnd(site, await early.approve(), "failed", old), /has no link at eth1/);
  await site.setCable(1, true);
  await beforeSwitch(site.hostA, "touch /run/switching; until [ -e /run/pulled ]; do sleep 0.2; done");
  const flip = await SiteFlip.start(site, tried, { linkTimeout: "15s" });
  await site.hostA.run("until [ -e /run/switching ]; do sleep 0.2; done");
  await site.setCable(1, false);
  await site.hostA.run("touch /run/pulled");
  assert.match(await expectEnd(site, flip, "rolled-back", old), /has no link at eth1|was not heard in the new mode/);
  await site.hostA.run(`rm /run/switching /run/pulled; ping -c 1 -w 30 ${site.hostB.address}`);
  await site.writesGoOn();
  await site.setCable(1, true);
  await untilWhole(site);
}

/** No agent runs from the change until both ends are back. */
export async function agentsStayDead(site: EmulatedSite): Promise<void> {
  await onBoth(site, (box) => beforeSwitch(box, `[ $mode = old ] || ${killAgent}`));
  const flip = await SiteFlip.start(site, tried, { linkTimeout: "19s", confirmWithin: "20s" });
  await onBoth(site, (box) => flip.untilNoted(box));
  assert.deepEqual(await onBoth(site, readMode), [`${old}/${old}`, `${old}/${old}`]);
  assert.match(await site.hostA.run(`cat ${flipFolder}/note.json`), /no confirmation has come within 20 s/);
  await onBoth(site, (box) => box.startAgent());
  await expectEnd(site, flip, "rolled-back", old);
  await untilWhole(site);
}

/** In the new mode the ends hear each other, and b does not reach the members. The time for the confirmation is 8 minutes. */
export async function membersAreLost(site: EmulatedSite): Promise<void> {
  await beforeSwitch(
    site.hostB,
    "if [ $mode = new ]; then $ip route add blackhole 10.0.2.100; else $ip route del 10.0.2.100; fi",
  );
  const causes = await expectEnd(site, await SiteFlip.start(site, tried, { linkTimeout: "20s" }), "rolled-back", old);
  assert.match(causes, /has lost the members/);
  await untilWhole(site);
}

/** An agent is killed when it has begun a step, and the leader before that agent is back. */
export async function killedAtEachStep(site: EmulatedSite): Promise<void> {
  const expectSetup = await addSetup(site);
  const flip = await SiteFlip.start(site, tried);
  let leaders = Promise.resolve();
  const killAt = async (box: Box, steps: readonly string[]): Promise<void> => {
    for (const step of steps) {
      const hasBegun = `grep -Eq 'info step operation=${flip.id} .*step=(${step}|revert) ' /data/agent.log`;
      await box.run(`until ${hasBegun}; do sleep 0.3; done; ${killAgent}`);
      await (leaders = leaders.then(() => replaceLeader(site)));
      await box.startAgent();
    }
  };
  await Promise.all([killAt(site.hostA, ["arm", "confirm"]), killAt(site.hostB, ["stage", "flip", "persist"])]);
  await expectEnd(site, flip, "completed", tried);
  await expectSetup();
  await expectBoot(site, tried);
}

/** Resolves with the gap, in ms. */
export async function flipBack(site: EmulatedSite): Promise<number> {
  const gapMs = await measureGap(site, old);
  await expectBoot(site, old);
  return gapMs;
}

/** Each end is the other's LACP partner. Resolves with the gaps there and back, in ms. */
export async function aggregate(site: EmulatedSite): Promise<readonly number[]> {
  const gapMs = await measureGap(site, "802.3ad");
  await expectBoot(site, "802.3ad");
  const addresses = await onBoth(site, (box) => box.run("cat /sys/class/net/bond0/address"));
  const wanted = addresses.toReversed().map((address) => ({ partner: address.trim(), ports: 2 }));
  await site.until("each end names the other as its partner", async () => {
    const { nodes } = await site.operator.json<SiteStatus>("site", "status");
    const ends = nodes.flatMap(({ bonds }) => ("unknown" in bonds ? [] : bonds.map(({ lacp }) => lacp)));
    return isDeepStrictEqual(ends, wanted);
  });
  return [gapMs, await flipBack(site)];
}

async function replaceLeader(site: EmulatedSite): Promise<void> {
  await site.until("a member leads", () => site.leader());
  await site.operator.killMember(await site.leader());
  await site.aether("cluster", "start");
}

/**
 * The last part. The dead agent holds the flip in the new mode, and the box dies there. The writer then checks the records of all parts on
 * the other copy, which has got them over the bond.
 */
export async function writersBoxDies(site: EmulatedSite): Promise<void> {
  const writesOnA = (await writersNode(site)) === "a";
  const dying = writesOnA ? site.hostA : site.hostB;
  const other = writesOnA ? site.hostB : site.hostA;
  const { starts } = site.writes;
  await beforeSwitch(dying, killAgent);
  const flip = await SiteFlip.start(site, tried, { linkTimeout: "20s" });
  await onBoth(site, (box) => flip.untilNoted(box, '"phase":"verified"'));
  assert.equal(await readMode(other), `${tried}/${old}`);
  await site.writesGoOn();
  await dying.powerOff();
  await site.until("the other box goes back", async () => (await switchesOf(other)).includes(old));
  // The cluster would wait out the time for the confirmation.
  await site.aether("operation", "cancel", flip.id, "--detach");
  await flip.untilNoted(other);
  assert.equal(await readMode(other), `${old}/${old}`);
  await site.until("the box is lost", async () => /\blost\b/.test(await site.aether("node", "show", dying.name)));
  await site.aether("fence", "confirm", dying.name, "--reason", "unplugged");
  await site.until("the writer starts again", () => site.writes.starts > starts);
  await site.writesGoOn();
  assert.equal(await writersNode(site), other.name);
}
