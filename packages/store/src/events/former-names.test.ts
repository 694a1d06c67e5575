import { registry } from "@aether/core/internal/registry";
import { initialise, memberOf } from "@aether/core/internal/testing/rules-bench";
import { describe, expect, it, onTestFinished } from "vitest";
import { cloudInstanceConditions } from "@aether/core/internal/cluster/cloud-instance-condition/state";
import { decodeEntry } from "./entry-codec.ts";
import { OneMember } from "./testing/one-member.ts";

const condition = { area: "credentials", tag: "Auth", code: "AuthFailure", requestId: "r", message: "no" };

async function clusterAt(featureLevel: () => number) {
  const member = await OneMember.start({ registry, featureLevel });
  onTestFinished(() => member.end());
  member.lead();
  await member.ask(initialise(1));
  return {
    member,
    raise: (type: string) => member.ask({ type, id: "home", ...condition }, "r1", memberOf("n1")),
    last: () => decodeEntry(member.log.entries.at(-1)!.data),
    row: () => member.store.world.get(cloudInstanceConditions, "home")?.row,
  };
}

describe("a renamed command and its renamed event", () => {
  it.each([
    ["RecordTrouble", 1, "RecordTrouble", "FleetTroubled"],
    ["RaiseInstanceCondition", 2, "RecordTrouble", "FleetTroubled"],
    ["RecordTrouble", 3, "RaiseInstanceCondition", "InstanceConditionRaised"],
    ["RaiseInstanceCondition", 3, "RaiseInstanceCondition", "InstanceConditionRaised"],
  ])("%s at level %i is written as %s with %s", async (asked, level, cause, type) => {
    const { raise, last, row } = await clusterAt(() => level);
    const command = { type: asked, id: "home", ...condition };
    expect(registry.command(asked)?.parse(command)).toEqual(command);
    await raise(asked);
    expect(last().cause).toBe(cause);
    expect(JSON.stringify(last().events)).toBe(JSON.stringify([{ type, v: 1, id: "home", ...condition }]));
    expect(row()).toMatchObject({ troubles: [condition] });
  });

  it("are the same request and the same row after the level has risen, and after a crash", async () => {
    let level = 2;
    const { member, raise, row } = await clusterAt(() => level);
    await raise("RecordTrouble");
    level = 3;
    expect(await raise("RaiseInstanceCondition")).toMatchObject({ ok: true, replayed: true });
    await member.ask({ type: "ResolveInstanceCondition", id: "home", area: "credentials" }, null, memberOf("n1"));
    await member.crash();
    expect(row()).toEqual({ troubles: [], targets: null });
  });
});
