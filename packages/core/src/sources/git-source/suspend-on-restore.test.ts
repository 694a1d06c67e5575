import { describe, expect, it } from "vitest";
import { chosenBy } from "../../cluster/backup-format/plan.ts";
import { planRestore } from "../../cluster/backup-format/testing/plan-restore.ts";
import { services } from "../../delivery/application/state.ts";
import { byName } from "../../kernel/world.ts";
import { registry } from "../../registry.ts";
import { blueprintText, workloadText } from "../testing/apply-bench.ts";
import { StakesBench } from "../testing/stakes-bench.ts";
import { ResumeGitSource, SetGitSource, SuspendGitSource } from "./commands.ts";
import { showSource } from "./show.ts";
import { commitCommand, outcomeOf, plainSpec, sourceIn } from "./testing/source-bench.ts";

const files = (version: number) => ({
  "db.toml": workloadText(`environment = { VERSION = "${version}" }`),
  "shop.toml": blueprintText("shop", `environment = { VERSION = "${version}" }`, "web"),
});

const sinceBase = [{ id: "application/shop", isChanged: true }];

/** A source at its second commit, and a backup from the time of its first. */
function afterTwoCommits() {
  const bench = new StakesBench();
  const commit = (subject: string, version: number) =>
    outcomeOf(bench.try(...commitCommand(bench.world, subject, files(version), { sinceBase })));
  bench.must(SetGitSource.of("fleet", { spec: plainSpec }));
  commit("one", 1);
  bench.run({ "own.toml": workloadText() });
  const backup = registry.nouns.flatMap(({ name: noun, backup: codec }) =>
    codec === undefined
      ? []
      : Array.from(bench.world.all(byName(noun)), ({ id, row }) => ({ noun, id, wanted: codec.wanted(row) })),
  );
  commit("two", 2);
  bench.run({ "own.toml": workloadText("replicas = 2") });

  const restore = (...only: readonly string[]): void => {
    const planned = planRestore(registry, bench.world, backup, chosenBy(registry, only)).things;
    const things = planned.map(({ noun, id, version, wanted }) => ({
      noun,
      id,
      version,
      ...(wanted ? { wanted } : { absent: true }),
    }));
    bench.must({
      type: "BeginRestore",
      id: "r1",
      source: { commit: "0a1b2c3d", index: 1, at: 1 },
      things: things.length,
      parts: 1,
    });
    bench.must({ type: "StageRestorePart", id: "r1/1", things });
    bench.must({ type: "ApplyRestore", id: "r1" });
  };
  return { bench, commit, restore, shown: () => showSource(bench.world, sourceIn(bench.world), bench.now) };
}

describe("a restore", () => {
  it.each([
    ["workload/db", "workload/db"],
    [`${services.name}/web`, "application/shop"],
  ])("of only %s suspends its source, and shows as drift", (only, object) => {
    const { commit, restore, shown } = afterTwoCommits();
    restore(only);
    expect(shown()).toMatchObject({
      state: "suspended",
      reason: `a restore has changed ${object.replace("/", " ")}, which the next commit would undo`,
      drift: [{ object, command: "ApplyRestore" }],
    });
    expect(commit("a readme", 2)).toBe("stale");
  });

  it("is overwritten with a note, once a person has resumed the source", () => {
    const { bench, commit, restore, shown } = afterTwoCommits();
    restore("workload/db");
    bench.must(ResumeGitSource.of("fleet", {}));
    commit("a readme", 2);
    expect(shown().applied?.plan.notes).toEqual(["this overwrites what ops has changed of workload db"]);
  });

  it("takes the end from a suspension", () => {
    const { bench, restore, shown } = afterTwoCommits();
    bench.must(SuspendGitSource.of("fleet", { reason: "an incident", forMs: 60_000 }));
    restore("workload/db");
    expect(shown().suspended?.until).toBeNull();
  });

  it("of what no source owns leaves the sources alone", () => {
    const { restore, shown } = afterTwoCommits();
    restore("workload/own");
    expect(shown()).toMatchObject({ suspended: null, drifted: 0 });
  });

  it("of everything stops the source", () => {
    const { restore, shown } = afterTwoCommits();
    restore();
    expect(shown()).toMatchObject({ state: "stopped", drifted: 0 });
  });
});
