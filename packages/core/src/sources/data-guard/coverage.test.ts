/** These tests fail when a new command, controller or event can end a volume without passing the guard. */
import { describe, expect, it } from "vitest";
import { findStakesOfEvents } from "./find.ts";
import type { CommandType } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { registry } from "../../registry.ts";
import { VolumeDeleted, VolumeDeletionOrdered, VolumeReleased } from "../../storage/volume/events.ts";
import { samples as volumeSamples } from "../../storage/volume/testing/samples.ts";
import { volumes } from "../../storage/volume/state.ts";
import { memberOf, operator } from "../../testing/rules-bench.ts";
import { WorkloadPurgeOrdered } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { samples as workloadSamples } from "../../workloads/workload/testing/samples.ts";
import { workloadText } from "../testing/apply-bench.ts";
import { StakesBench, volumeText } from "../testing/stakes-bench.ts";
import { deletingEvents } from "./guard.ts";
import { ownWords } from "./own-words.ts";
import { guards } from "../../guards.ts";
import { guardRule } from "../../kernel/guard.ts";

const bench = new StakesBench();
bench.run({ "db.toml": workloadText(volumeText()) });
const contextOf = (actor: Identity) => ({ actor, at: bench.now, bits: "0".repeat(32) });

describe.each([operator, memberOf("n1"), { name: "a1", role: "agent" } as const])("a new command of the role $role", (actor) => {
  it.each([
    VolumeDeletionOrdered.of("db.0.data", {}),
    VolumeDeleted.of("db.0.data", {}),
    VolumeReleased.of("db.0.data", {}),
    WorkloadPurgeOrdered.of("db", {}),
  ])("cannot write $type for a volume with data", (event) => {
    const tidy: CommandType = {
      type: "TidyUp",
      roles: [actor.role],
      parse: () => ({ type: "TidyUp", id: "db" }),
      decide: () => ({ events: [event] }),
    };
    const decide = guardRule(guards, () => registry, tidy);
    expect(decide(bench.world, { type: "TidyUp", id: "db" }, contextOf(actor))).toMatchObject({
      reason: "conflict",
      message: expect.stringContaining("volume db.0.data is deleted"),
    });
  });
});

it("the guard knows every event that ends a volume", () => {
  const deletes = (event: DomainEvent): boolean => {
    const stakes = findStakesOfEvents(registry, bench.world, [event], contextOf(operator));
    return stakes.volumes.some(({ effect }) => effect === "deleted");
  };
  // Some events do not fit this row, and `evolve` throws on them. They cannot be written for it either.
  const deletesIfLegal = (event: DomainEvent): boolean => {
    try {
      return deletes(event);
    } catch {
      return false;
    }
  };
  const events = [
    ...volumeSamples.map((event) => ({ ...event, id: "db.0.data" })),
    ...workloadSamples.map((event) => ({ ...event, id: "db" })),
  ];
  const declared = [volumes, workloads].flatMap(({ name }) => registry.noun(name)?.events ?? []).map(({ type }) => type);
  expect(declared.filter((type) => !events.some((event) => event.type === type))).toEqual([]);
  expect(new Set(events.filter(deletesIfLegal).map(({ type }) => type))).toEqual(deletingEvents);
});

it("only these commands agree to anything by their own words; a new one belongs in the guide on data protection", () => {
  expect([...ownWords.keys()].toSorted()).toEqual([
    "ApplyGitCommit",
    "ApplyObjects",
    "ApplyRestore",
    "DeleteVolume",
    "ExpireApplication",
    "RecoverWorkload",
    "RemoveService",
    "RemoveWorkload",
    "RevertVm",
    "RollBackDeployment",
  ]);
});
