/** A git source while the real controllers release its application, and roll it back. */
import { expect, it } from "vitest";
import { findHeld, needsReapply } from "@aether/core/internal/sources/git-source/progress";
import { showSource } from "@aether/core/internal/sources/git-source/show";
import { commitCommand, plainSpec, sourceIn } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { serviceText, Site } from "../delivery/deployments/testing/site.ts";

const canary = 'deployment = { strategy = "canary", hold = "2s", steps = [{ percent = 25, observe = "10s" }] }';

it("a release that was rolled back, by itself or by hand, is held until its file changes, while other drift is corrected", async () => {
  const site = new Site();
  const commit = (subject: string, release: number, fault = "0", isChanged = true): void => {
    const texts = {
      "shop.toml": `name = "shop"\n${serviceText(release, canary, fault)}`,
      "job.toml": workloadText('pool = "none"'),
    };
    const sinceBase = [{ id: "application/shop", isChanged }];
    expect(site.refusal(...commitCommand(site.world, subject, texts, { sinceBase }))).toBe("accepted");
  };
  const shown = () => showSource(site.world, sourceIn(site.world), site.clock.now());
  const correctOtherDrift = async (...again: Parameters<typeof commit>): Promise<void> => {
    expect(needsReapply(site.world, sourceIn(site.world))).toBe(false);
    site.must("RemoveWorkload", "job", {});
    site.must("RecoverWorkload", "job", {});
    expect(needsReapply(site.world, sourceIn(site.world))).toBe(true);
    commit(...again);
    await site.pass(30_000);
    expect([...findHeld(site.world, sourceIn(site.world)).keys()]).toEqual(["application/shop"]);
  };
  site.must("SetGitSource", "fleet", { spec: { ...plainSpec, drift: "correct" } });
  commit("one", 1);
  await site.pass(14_000);

  commit("faulty", 2, "1");
  await site.pass(120_000);
  expect(shown()).toMatchObject({ state: "failed", reason: expect.stringContaining("release 2 of web was rolled back: ") });
  await correctOtherDrift("faulty", 2, "1");
  expect([site.running(), shown().drifted]).toEqual([expect.stringMatching(/^web-r1 ×\d$/), 0]);

  for (const subject of ["a readme", "another readme"]) {
    commit(subject, 2, "1", false);
    await site.pass(5_000);
    expect(shown()).toMatchObject({ state: "failed", applied: { commit: { subject }, plan: { count: 0 } } });
    expect(shown().held).toEqual([
      { object: "application/shop", reason: expect.stringContaining("release 2 of web was rolled back") },
    ]);
  }

  commit("mended", 3);
  await site.pass(120_000);
  expect([site.running(), shown().held]).toEqual([expect.stringMatching(/^web-r3 ×\d$/), []]);

  site.must("RevertService", "web", {});
  await site.pass(30_000);
  await correctOtherDrift("mended", 3);
  expect([site.running(), shown().drift]).toMatchObject([expect.stringMatching(/^web-r4 ×\d$/), [{ command: "RevertService" }]]);

  commit("try again", 3);
  await site.pass(120_000);
  expect([site.running(), shown().held, shown().drift]).toEqual([expect.stringMatching(/^web-r5 ×\d$/), [], []]);
}, 120_000);
