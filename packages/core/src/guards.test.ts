import { afterEach, describe, expect, it, vi } from "vitest";
import { AgentLimitedToObserving } from "./cluster/agent/events.ts";
import { ConfigureCluster } from "./cluster/cluster/commands.ts";
import { guards } from "./guards.ts";
import { SignersRemoved } from "./identity/signature/events.ts";
import { makeKey } from "./identity/signature/testing/keys.ts";
import { nothing, reject, type CommandType, type Decision } from "./kernel/command.ts";
import { guardRule } from "./kernel/guard.ts";
import { registry } from "./registry.ts";
import { adopted } from "./sites/profile/testing/profiles.ts";
import { SetGitSource } from "./sources/git-source/commands.ts";
import { commitCommand, outcomeOf, plainSpec } from "./sources/git-source/testing/source-bench.ts";
import { workloadText } from "./sources/testing/apply-bench.ts";
import { objectsIn, type Texts } from "./sources/testing/files.ts";
import { StakesBench, volumeText } from "./sources/testing/stakes-bench.ts";
import { VolumeDeletionOrdered } from "./storage/volume/events.ts";
import { operator } from "./testing/rules-bench.ts";
import type { WorkloadSpec } from "./workloads/spec/spec.ts";
import { DeclareWorkload, StopWorkload } from "./workloads/workload/commands.ts";
import { WorkloadDeclared, WorkloadRestarted } from "./workloads/workload/events.ts";
import { workloads } from "./workloads/workload/state.ts";

const database = (volume: string, more = ""): Texts => ({ "db.toml": workloadText(`${more}\n${volumeText(volume)}`) });
const onObservedNode = 'constraints.nodes = ["a2"]';
const newFile = { "web.toml": workloadText() };

/** `db` has data in its volume, and a2 only observes. */
class Site extends StakesBench {
  constructor(owner?: string) {
    super();
    this.run(database("data"), owner === undefined ? {} : { owner });
    this.apply([AgentLimitedToObserving.of("a2", {})]);
    this.must(SetGitSource.of("fleet", { spec: plainSpec }));
  }

  readSpec(texts: Texts): WorkloadSpec {
    return objectsIn(texts, this.world, operator)[0]?.spec as WorkloadSpec;
  }

  declare(texts: Texts): Decision {
    return this.try(DeclareWorkload.of("db", { spec: this.readSpec(texts) }));
  }

  commit(texts: Texts): string {
    return outcomeOf(this.try(...commitCommand(this.world, "a change", texts)));
  }

  /** From a backup in which `db` was as in this file. */
  restore(texts: Texts): Decision {
    const { version, row } = this.world.get(workloads, "db")!;
    const wanted = registry.noun(workloads.name)?.backup?.wanted({ ...row, spec: this.readSpec(texts) });
    this.must({ type: "BeginRestore", id: "r1", source: { commit: "0a1b2c3d", index: 1, at: 1 }, things: 1, parts: 1 });
    this.must({ type: "StageRestorePart", id: "r1/1", things: [{ noun: workloads.name, id: "db", version, wanted }] });
    return this.try({ type: "ApplyRestore", id: "r1" });
  }

  /** Puts the guards behind a rule that is made up. */
  decide(rule: CommandType, actor = operator): Decision {
    return guardRule(guards, () => registry, rule)(this.world, { type: rule.type, id: "db" }, { actor, at: this.now, bits: "" });
  }
}

/** The names of the guards that are asked from now on, in their order, by the type of the command. */
function recordGuards(): Record<string, readonly string[]> {
  const asked: Record<string, readonly string[]> = {};
  for (const guard of guards) {
    const { check } = guard;
    vi.spyOn(guard, "check").mockImplementation((proposal) => {
      const { type } = proposal.command;
      asked[type] = [...new Set(asked[type]).add(check.name)];
      return check(proposal);
    });
  }
  return asked;
}

const refusedWith = (text: string) => ({ rejected: true, message: expect.stringContaining(text) });

afterEach(() => void vi.restoreAllMocks());

describe("the list is passed by", () => {
  const ofEachStep = ["guardScope", "guardHiddenValues", "guardSiteProfile", "guardObservedNodes", "guardAdminActs"];

  it("a command", () => {
    const site = new Site();
    const asked = recordGuards();
    expect(site.declare(database("other"))).toMatchObject(refusedWith("db.0.data"));
    expect(asked).toEqual({
      DeclareWorkload: [...ofEachStep, "guardOwners", "guardOperatorJobs", "guardUnkeptRootDisks", "guardData"],
    });
  });

  it("an apply, step by step and then as a whole", () => {
    const site = new Site();
    const asked = recordGuards();
    expect(site.tryFiles(database("other"))).toMatchObject(refusedWith("db.0.data"));
    expect(asked).toEqual({
      DeclareWorkload: [...ofEachStep, "guardOperatorJobs", "guardUnkeptRootDisks"],
      ApplyObjects: ["guardScope", "guardData"],
    });
  });

  it("a git source, in the same way", () => {
    const site = new Site();
    const asked = recordGuards();
    expect(site.commit(newFile)).toBe("GitCommitApplied");
    expect(asked).toEqual({
      DeclareWorkload: [...ofEachStep, "guardOperatorJobs", "guardUnkeptRootDisks"],
      ApplyGitCommit: ["guardScope", "guardData"],
    });
  });

  it("a restore", () => {
    const site = new Site();
    const asked = recordGuards();
    site.restore(database("other"));
    expect(asked["ApplyRestore"]).toEqual([
      ...ofEachStep,
      "guardOwners",
      "guardRestoreFromGit",
      "guardHandovers",
      "guardOperatorJobs",
      "guardUnkeptRootDisks",
      "guardData",
    ]);
  });

  it("a changed cluster file, whose own guards come first", () => {
    const site = new Site();
    const asked = recordGuards();
    site.decide(ConfigureCluster.decidedBy(() => nothing));
    expect(asked["ConfigureCluster"]).toEqual([
      "guardScope",
      "guardNetworkSettings",
      "guardVisitorAddresses",
      "guardDefaultBackups",
      ...ofEachStep.slice(1),
      "guardOwners",
      "guardOperatorJobs",
      "guardUnkeptRootDisks",
      "guardData",
    ]);
  });
});

it("a restore writes nothing if a guard refuses it", () => {
  const site = new Site();
  const refusal = reject("conflict", "not now", "try later");
  vi.spyOn(guards.at(-1)!, "check").mockImplementation(({ command, decision }) =>
    command.type === "ApplyRestore" ? refusal : decision,
  );
  expect(site.restore(database("other"))).toBe(refusal);
  expect(site.world.get(workloads, "db")?.row.spec.template.volumes).toMatchObject([{ name: "data" }]);
});

describe("of several refusals", () => {
  it.for([
    ["the observed node", database("other", onObservedNode), "a2 only observes"],
    ["then the owner", database("other"), "pipeline"],
  ] as const)("a command, an apply and a git source all name %s before the data", ([, texts, cause]) => {
    const site = new Site("pipeline");
    expect(site.declare(texts)).toMatchObject(refusedWith(cause));
    expect(site.tryFiles(texts)).toMatchObject(refusedWith(cause));
    expect(site.commit(texts)).toContain(cause);
  });

  it("the order is profile, observed node, admin, owner, data, whatever the order of the events", () => {
    const site = new Site("pipeline");
    site.must({ type: "RecordCertificate", id: "ops", role: "operator", issue: 0, until: 1e12 });
    site.must({ type: "AddOperator", id: "oncall", role: "operator" });
    site.must({ type: "SetSigners", id: "current", policy: { signers: [makeKey("ada").signer], threshold: 1 } });
    site.apply([adopted('[operations]\nrestart = "disabled"')]);
    const offences = [
      { event: WorkloadRestarted.of("db", {}), cause: "gate disabled" },
      { event: WorkloadDeclared.of("web", { spec: site.readSpec(database("data", onObservedNode)) }), cause: "only observes" },
      { event: SignersRemoved.of("current", {}), cause: "only an admin" },
      { event: WorkloadDeclared.of("db", { spec: site.readSpec(database("data", "replicas = 2")) }), cause: "pipeline" },
      { event: VolumeDeletionOrdered.of("db.0.data", {}), cause: "db.0.data is deleted" },
    ];
    for (const [position, { cause }] of offences.entries()) {
      const events = offences.slice(position).map(({ event }) => event);
      const rule = DeclareWorkload.decidedBy(() => ({ events: events.toReversed() }));
      expect(site.decide(rule, { name: "oncall", role: "operator" })).toMatchObject(refusedWith(cause));
    }
  });

  it("the rule's own comes first, and no guard is asked", () => {
    const site = new Site();
    const asked = recordGuards();
    expect(site.try(StopWorkload.of("nothing", {}))).toMatchObject({ reason: "not_found" });
    expect(asked).toEqual({});
  });
});

it("each guard covers some command, and the last one covers all", () => {
  const rules = registry.nouns.flatMap(({ commands }) => commands);
  expect(guards.filter(({ covers }) => !rules.some(covers))).toEqual([]);
  expect(rules.filter((rule) => guards.at(-1)?.covers(rule) !== true)).toEqual([]);
});

it("a rule that does not find an observed node is answered with the true cause", () => {
  const site = new Site();
  const refusal = reject("not_found", "there is no such node", "see: aether node list");
  const rule = StopWorkload.decidedBy(() => refusal);
  const decide = guardRule(guards, () => registry, rule);
  const askFor = (node: string) => decide(site.world, { type: rule.type, id: "db", node }, { actor: operator, at: 1, bits: "" });
  expect(askFor("a2")).toMatchObject(refusedWith("a2 only observes"));
  expect(askFor("a9")).toBe(refusal);
});
