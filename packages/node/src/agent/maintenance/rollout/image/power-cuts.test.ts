import { beforeAll, describe, expect, it } from "vitest";
import { orderFor } from "./testing/folder-machine.ts";
import { meterPower, power } from "./testing/power.ts";
import { rolledOut, systemsOf, tryOut } from "./testing/rollouts.ts";

beforeAll(meterPower);

describe.each([
  { before: [], old: "0", wanted: "a" },
  { before: ["a", "b"], old: "b", wanted: "c" },
  { before: ["a"], old: "a", wanted: "0" },
])("a power cut at any change on the way from $old to $wanted", ({ before, old, wanted }) => {
  it("brings the old or the confirmed system, whole, and the rollout can be repeated", { timeout: 600_000 }, async () => {
    const ends = new Array<string>();
    const order = orderFor(wanted, { allowOlder: wanted === "0" });
    for (let changes = 0, isCut = true; isCut; changes++) {
      const machine = await rolledOut(...before);
      power.changesLeft = changes;
      let wasConfirming = false;
      await tryOut(machine, wanted, order)
        .then((trial) => ((wasConfirming = true), trial.confirm(order)))
        .catch((error: unknown) => expect(String(error)).toContain("power cut"));
      isCut = power.changesLeft < 0;
      power.changesLeft = Infinity;
      await machine.boot();
      // The trial may have been armed. Then its watchdog ends it.
      const driver = await (machine.trialSeconds > 0 && !wasConfirming ? machine.boot() : machine.openDriver());
      const [running, confirmed] = await systemsOf(driver);
      expect([confirmed, machine.read("etc/release"), machine.trialSeconds], `cut ${changes}`).toEqual([running, running, 0]);
      expect([machine.read("etc/hostname"), wasConfirming || running === old]).toEqual(["box", true]);
      ends.push(running ?? "");
      if (running === old) await (await tryOut(machine, wanted, order)).confirm(order);
      expect(await systemsOf(await machine.boot()), `cut ${changes}`).toEqual([wanted, wanted, old]);
      expect(machine.read("etc/ssh/ssh_host_ed25519_key")).toBe("secret");
    }
    expect(ends.join("")).toMatch(new RegExp(`^${old}{20,}${wanted}+$`));
  });
});
