/** A commit waits for a person if it puts data or a service at stake. */
import { describe, expect, it } from "vitest";
import { chosenBy } from "../../cluster/backup-format/plan.ts";
import { planRestore } from "../../cluster/backup-format/testing/plan-restore.ts";
import { FeatureLevelRaised } from "../../cluster/cluster/events.ts";
import { registry } from "../../registry.ts";
import { VolumeBackedUp } from "../../storage/backup/events.ts";
import { consentTo, type Consent } from "../../cluster/consent/commands.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { blueprintText, workloadText } from "../testing/apply-bench.ts";
import type { Texts } from "../testing/files.ts";
import { serviceVolumeText, StakesBench, volumeText } from "../testing/stakes-bench.ts";
import { ApproveGitCommit, SetGitSource } from "./commands.ts";
import { showSource } from "./show.ts";
import { commitCommand, outcomeOf, plainSpec, sourceIn } from "./testing/source-bench.ts";
import { GitCommitGated } from "./events.ts";
import { explainWait, putsDataAtStake } from "./volume-reasons.ts";

const idle = { "a.toml": workloadText(), "b.toml": workloadText() };
const database = (volume = "data", more = ""): Texts => ({ "db.toml": workloadText(`${more}\n${volumeText(volume)}`) });
const leftUnused = "volume db.0.data is left unused, with its data (1 GiB on a1, no backup)";

/** A source whose first commit runs, and has written to its volumes. */
function following(texts: Texts, prune = true, level = 8) {
  const bench = new StakesBench(level);
  const send = (subject: string, next: Texts) => bench.try(...commitCommand(bench.world, subject, { ...idle, ...next }));
  const commit = (subject: string, next: Texts): string => outcomeOf(send(subject, next));
  const shown = () => showSource(bench.world, sourceIn(bench.world), bench.now);
  const approval = (consent: Consent) => ApproveGitCommit.of("fleet", { digest: shown().waiting?.digest ?? "", ...consent });
  const approve = () => bench.must(approval(consentTo(shown().waiting?.volumes ?? [])));
  bench.must(SetGitSource.of("fleet", { spec: { ...plainSpec, prune } }));
  expect(commit("first", texts)).toBe("GitCommitApplied");
  bench.settle();
  return { bench, send, commit, shown, approval, approve };
}

describe("a commit that renames a volume", () => {
  it("changes nothing until a person approves it, and names both volumes", () => {
    const { bench, commit, shown, approve } = following(database());
    const mounted = () => bench.world.get(workloads, "db")?.row.spec.template.volumes[0]?.name;
    expect([commit("rename", database("pgdata")), commit("rename", database("pgdata"))]).toEqual(["GitCommitGated", "nothing"]);
    expect([mounted(), shown().waiting?.reasons]).toEqual(["data", [leftUnused]]);
    expect(shown().waiting?.plan.notes).toEqual(["volume db.0.pgdata starts empty; the data is in db.0.data"]);
    approve();
    expect([commit("rename", database("pgdata")), mounted()]).toEqual(["GitCommitApplied", "pgdata"]);
  });

  it("is not approved by the digest alone, which a client may have fetched unseen", () => {
    const { bench, commit, approval } = following(database());
    commit("rename", database("pgdata"));
    const refusal = { reason: "conflict", hint: expect.stringContaining("confirmVolumes") };
    expect(bench.try(approval({}))).toMatchObject({ ...refusal, message: expect.stringContaining("db.0.data") });
    expect(bench.try(approval({ confirmVolumes: ["db.0.pgdata"] }))).toMatchObject(refusal);
    expect(commit("rename", database("pgdata"))).toBe("nothing");
  });

  it("waits again if the list has changed since the approval", () => {
    const { bench, commit, shown, approve } = following(database());
    commit("rename", database("pgdata"));
    approve();
    const backup = { id: "b359aec7", at: Date.UTC(2026, 10, 21, 2, 30), bytes: 4_096, consistency: "hook" } as const;
    bench.apply([VolumeBackedUp.of("db.0.data", { location: "/mnt/backups", backup })]);
    expect(commit("rename", database("pgdata"))).toBe("GitCommitGated");
    expect(shown().waiting).toMatchObject({ approvedBy: null, reasons: [expect.stringContaining("backup 2026-11-21 02:30")] });
  });

  it("waits again if its stored gate has no ids, and was approved by the digest alone", () => {
    const { bench, commit, shown, approval } = following(database());
    commit("rename", database("pgdata"));
    const { commit: gated, gate } = sourceIn(bench.world).row.blocked!;
    const { pins, plan, reasons, digest } = gate!;
    bench.apply([GitCommitGated.of("fleet", { commit: gated, pins, plan, reasons, digest })]);
    expect(shown().waiting).not.toHaveProperty("volumes");
    expect(putsDataAtStake(shown().waiting!)).toBe(true);
    bench.must(approval({}));
    expect(commit("rename", database("pgdata"))).toBe("GitCommitGated");
    expect(shown().waiting).toMatchObject({ approvedBy: null, volumes: ["db.0.data"] });
  });

  it("shows each of 500 volumes, and needs an approval that names each", () => {
    const { bench, commit, shown, approval, approve } = following(database("data", "replicas = 500"));
    const renamed = database("pgdata", "replicas = 500");
    commit("rename", renamed);
    const ids = Array.from({ length: 500 }, (_, slot) => `db.${slot}.data`).toSorted();
    expect(shown().waiting?.volumes).toEqual(ids);
    expect(explainWait(shown().waiting!).slice(-2)).toEqual([
      "and 481 more volumes, which aether diff describes",
      `all 500 volumes at stake: ${ids.join(", ")}`,
    ]);
    expect(bench.try(approval({ confirmVolumes: ids.slice(0, -1) }))).toMatchObject({
      message: "data is at stake: the approval does not name db.99.data",
    });
    approve();
    expect(commit("rename", renamed)).toBe("GitCommitApplied");
  });

  it("is refused if it has more volumes than an approval can name", () => {
    const withEight = (prefix: string): Texts => {
      const tables = Array.from({ length: 8 }, (_, n) => `[[volumes]]\nname = "${prefix}${n}"\npath = "${n}"\nsize = "1GiB"`);
      return { "db.toml": workloadText(["replicas = 626", ...tables].join("\n")) };
    };
    const { commit, shown } = following(withEight("old"));
    expect(commit("rename", withEight("new"))).toBe("it puts 5008 volumes at stake, which is more than one approval can name");
    expect(shown().waiting).toBeNull();
  });
});

describe("pruning waits", () => {
  const port = '[[ports]]\nname = "http"';

  it.each<[string, Texts, string]>([
    ["a workload with data", database(), leftUnused],
    [
      "a service with data",
      { "shop.toml": blueprintText("shop", serviceVolumeText(), "db") },
      leftUnused.replace("db.", "shop/db."),
    ],
    ["a workload that serves", { "web.toml": workloadText(port) }, "web stops serving"],
    ["an entrance", { "entrances.toml": "[entrances.a1]" }, "it closes the entrance on a1"],
  ])("for %s", (_title, texts, reason) => {
    const { commit, shown, approve } = following(texts);
    expect([commit("prune", {}), shown().waiting?.reasons]).toEqual(["GitCommitGated", [reason]]);
    approve();
    expect(commit("prune", {})).toBe("GitCommitApplied");
  });
});

it("a commit that puts no volume at stake is approved by its digest alone", () => {
  const { bench, commit, approval } = following({ ...database(), "entrances.toml": "[entrances.a1]" });
  expect(commit("prune", database())).toBe("GitCommitGated");
  bench.must(approval({}));
  expect(commit("prune", database())).toBe("GitCommitApplied");
});

describe("a source of 0.6.0", () => {
  const web = { "web.toml": workloadText('[[ports]]\nname = "http"'), "entrances.toml": "[entrances.a1]" };

  function upgraded(texts: Texts) {
    const source = following(texts, true, 6);
    source.bench.apply([FeatureLevelRaised.of("home", { from: 6, level: 8 })]);
    return source;
  }

  it("prunes what serves without approval", () => {
    const { commit, shown } = upgraded(web);
    expect(commit("prune", {})).toBe("GitCommitApplied");
    expect(shown().applied?.plan.notes).toContain("web stops serving");
  });

  it("keeps that when another setting changes", () => {
    const { bench, commit, shown } = upgraded(web);
    bench.must(SetGitSource.of("fleet", { spec: { ...shown().spec, intervalMs: 5_000 } }));
    expect(commit("prune", {})).toBe("GitCommitApplied");
  });

  it("keeps that in a restore, and in the next one", () => {
    const { bench, shown } = upgraded(web);
    for (const commit of ["a".repeat(40), "b".repeat(40)]) {
      const backup = [{ noun: "git-source", id: "fleet", wanted: { spec: plainSpec, commit } }];
      const { things } = planRestore(registry, bench.world, backup, chosenBy(registry, ["git-source"]));
      bench.apply(things[0]!.events);
      expect(shown().spec.pruneServing).toBe(true);
    }
  });

  it("waits once the setting is unset", () => {
    const { bench, commit } = upgraded(web);
    bench.must(SetGitSource.of("fleet", { spec: plainSpec }));
    expect(commit("prune", {})).toBe("GitCommitGated");
  });

  it("waits for a volume with data", () => {
    expect(upgraded(database()).commit("prune", {})).toBe("GitCommitGated");
  });
});

it("a renamed workload waits also without pruning, since it would start empty", () => {
  const { commit, shown } = following(database(), false);
  expect(commit("rename", { "postgres.toml": workloadText(volumeText()) })).toBe("GitCommitGated");
  expect(shown().reason).toBe("volume postgres.0.data starts empty; the data is in db.0.data");
});

it("more instances wait for nobody, and the commit says that they start empty", () => {
  const { commit, shown } = following(database());
  expect(commit("scale", database("data", "replicas = 2"))).toBe("GitCommitApplied");
  expect(shown().applied?.plan.notes).toEqual(["volume db.1.data starts empty; the data is in db.0.data"]);
});

it("a commit that shrinks a volume is told to keep its size and its name", () => {
  const { send } = following(database());
  const smaller = { "db.toml": workloadText(volumeText().replace("1GiB", "512MiB")) };
  const hint = 'keep size = "1GiB", and keep its name: a volume of another name starts empty';
  expect(send("revert", smaller)).toMatchObject({ answer: { faults: [{ hint }] } });
});

describe("a warning that a person at a terminal would be asked about", () => {
  const shop = blueprintText("shop", "", "web");

  it("of a pruned service is a note, and no reason to wait", () => {
    const { commit, shown } = following({ "shop.toml": `${shop}[[services]]\nname = "mail"\ncommand = ["serve"]\n` });
    commit("prune", { "shop.toml": shop });
    const { reasons, plan } = shown().waiting!;
    expect(plan.notes).toEqual(["this removes from shop: mail"]);
    expect(reasons).not.toContain("this removes from shop: mail");
  });

  it("of a pruned class of machines waits for nobody", () => {
    const { commit } = following({ "fleet.toml": "[classes.small]" });
    expect(commit("prune", {})).toBe("GitCommitApplied");
  });

  it("of a replaced release waits for nobody", () => {
    const { commit } = following({});
    const commits = ["cpu = 1", "cpu = 2"].map((more) => commit(more, { "shop.toml": blueprintText("shop", more) }));
    expect(commits).toEqual(["GitCommitApplied", "GitCommitApplied"]);
  });
});
