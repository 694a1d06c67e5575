/** `npm run hosts-guest`: a cluster of one QEMU guest and two machines of the lab goes through power cuts, an upgrade and destroy. */
import assert from "node:assert/strict";
import { buildGuest, type Guest } from "@aether/cloud/internal/testing/hosts/guest";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import type { ClusterView } from "../base/members/members.ts";
import { waitFor } from "../base/terminal/wait.ts";
import { operatorIn } from "./hosts-operator.ts";
import type { Operator } from "./operator.ts";
import { makeTestBundle } from "./releases.ts";

const next = "99.0.0";

async function exercise(operator: Operator, guest: Guest): Promise<void> {
  async function aether(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await operator.run(...words);
    process.stdout.write(`\n$ aether ${words.join(" ")}\n${stderr}${stdout}`);
    assert.notEqual(code, null, "it took too long");
    assert.equal(code, 0);
    return stdout;
  }
  /** Resolves with the members' versions when the guest's node is back by itself, as the member that it was. */
  async function cutPower(): Promise<readonly (string | undefined)[]> {
    process.stdout.write("\nthe guest loses its power, and boots\n");
    await guest.powerOff();
    await aether("setting", "set", "written", String(Date.now()));
    await guest.powerOn();
    return waitFor({ what: "the guest's node has caught up", withinMs: 300_000, everyMs: 2_000 }, async () => {
      const { members, digests } = await operator.json<ClusterView>("cluster", "status");
      assert.equal(members[0]?.id, 1);
      const isBack = digests.equal === true && members.every(({ answers }) => answers);
      return isBack ? { ready: members.map(({ version }) => version) } : { waiting: JSON.stringify(members[0]) };
    });
  }
  await guest.run("date -s '+5 minutes'");
  assert.match((await operator.run("cloud", "check", operator.file)).stdout, /clock +NO +\d+ s ahead/);
  await guest.run("date -s '-5 minutes'");
  await aether("cloud", "check", operator.file);
  await aether("cluster", "bootstrap", "--config", operator.file);
  await cutPower();
  await aether("cluster", "upgrade", "--yes", "--to", (await makeTestBundle(operator.folder, next, { withNode: true })).file);
  assert.deepEqual(await cutPower(), [next, next, next]);
  await aether("cluster", "destroy", "--yes", "--volumes");
  assert.equal(await guest.run("find /etc /opt /var/lib -name '*aether*'; grep aether /etc/passwd || true"), "");
}

const obstacle = labObstacle();
if (obstacle !== null) throw new Error(`no lab on this computer: ${obstacle}`);
const lab = await HostsLab.open([{ name: "alpha" }, { name: "beta" }]);
try {
  const guest = await buildGuest(lab);
  await guest.powerOn();
  const operator = operatorIn(
    lab,
    "guest",
    3,
    [guest.address, "alpha", "beta"].map((address) => `address = "${address}"\nlogin = "admin@${address}"`),
  );
  try {
    await exercise(operator, guest);
  } finally {
    await operator.dispose();
  }
  process.stdout.write("\npassed\n");
} finally {
  await lab.close();
}
