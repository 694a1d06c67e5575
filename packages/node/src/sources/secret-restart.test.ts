/** The health of a commit, while the real scheduler restarts the users of its secret. */
import { evaluateCommit } from "@aether/core/internal/sources/git-source/progress";
import { commitCommand, plainSpec, sourceIn } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import { expect, it } from "vitest";
import { SecretMarket } from "../workloads/secrets/testing/secret-market.ts";

it("a commit that changes only a secret is healthy once its users have restarted", async () => {
  const m = new SecretMarket("a1");
  const uses = 'environment = { A = "${secrets:db}" }';
  const texts = { "web.toml": workloadText(uses), "calm.toml": workloadText(`${uses}\non_secret_change = "none"`) };
  const sinceBase = [{ id: "secret/db", isChanged: true }];
  const commit = (fill: string) =>
    m.try(...commitCommand(m.world, fill, texts, { secrets: [{ path: "db", sealed: sealedSample(fill) }], sinceBase }));
  const applied = () => sourceIn(m.world).row.applied!;
  const evaluate = () => evaluateCommit(m.world, sourceIn(m.world), applied(), m.clock.now());
  m.must("SetGitSource", "fleet", { spec: plainSpec });
  commit("A");
  await m.settle();
  m.try({ type: "EvaluateGitCommit", id: "fleet" }, memberOf("n1"));
  expect(applied().health).toBe("healthy");

  m.box("a1").silent = true;
  commit("B");
  expect([applied().workloads, evaluate().reason]).toEqual([["web"], "workload web is about to restart for a changed secret"]);
  await m.settle();
  expect(evaluate()).toEqual({ health: "pending", reason: "workload web is starting", workload: "web" });
  m.box("a1").silent = false;
  await m.pass();
  expect(evaluate().health).toBe("healthy");
});
