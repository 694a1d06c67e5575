import type { GitSourceShown } from "@aether/core/internal/sources/git-source/show";
import { SourceBench } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { processShell } from "../../base/terminal/shell.ts";
import { followSource } from "./follow.ts";

const shell = { ...processShell(true), errIsTerminal: false, out: () => undefined, err: () => undefined };
const call = { output: "table", switched: () => false, duration: () => 0 } as unknown as Invocation;

function sync(source: GitSourceShown): Promise<number> {
  const api = { call: async (method: string) => (method === "GET" ? source : { done: true }) };
  return followSource(api as unknown as Api, "fleet", null, call, shell);
}

function applied(): SourceBench {
  const bench = new SourceBench();
  bench.set();
  bench.commit("first", { "web.toml": workloadText() });
  return bench;
}

it("a commit whose workload does not start is called not healthy, with the way to its log", async () => {
  const bench = applied();
  await expect(sync(bench.shown)).rejects.toMatchObject({
    code: exit.notReady,
    message: expect.stringMatching(/^the commit of fleet is not healthy after .*: applied; workload web is /),
    hint: "it goes on; see: aether logs web",
  });
  bench.now += 601_000;
  await expect(sync(bench.shown)).rejects.toMatchObject({ hint: "push one that corrects it; see: aether logs web" });
});

it.each([
  [{ setting: "ageKey" } as const, "give the source its key: aether git set fleet --age-key @FILE"],
  [{}, "push one that corrects it"],
])("a refusal with %j ends with '%s'", async (more, hint) => {
  const { shown } = applied();
  const refused = { commit: shown.applied!.commit, since: 0, faults: [{ message: "--age-key is no key", hint: "", ...more }] };
  await expect(sync({ ...shown, state: "refused", refused })).rejects.toMatchObject({ code: exit.rejected, hint });
});

it.each([
  [{ isRolledBackInPlace: true } as const, "aether logs db --previous"],
  [{}, "aether logs db"],
])("a rollback with %j leads to '%s'", async (more, command) => {
  const { shown } = applied();
  const { workload: _workload, fullName: _fullName, ...commit } = shown.applied!;
  const lastLines = { instance: "db.0", workload: "db", lines: ["cannot open data"] };
  const failed = sync({ ...shown, state: "failed", applied: { ...commit, lastLines, ...more } });
  await expect(failed).rejects.toMatchObject({ hint: `push one that corrects it; see: ${command}` });
});
