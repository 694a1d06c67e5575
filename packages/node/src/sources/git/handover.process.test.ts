/** With the real `git`: a file moves from the source "fleet" to the source "other", and its workload runs on. */
import { join } from "node:path";
import { SetGitSource } from "@aether/core/internal/sources/git-source/commands";
import { showSource } from "@aether/core/internal/sources/git-source/show";
import { gitSources, type GitSource } from "@aether/core/internal/sources/git-source/state";
import { plainSpec } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { ownerships } from "@aether/core/internal/sources/ownership/state";
import { workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { describe, expect, it } from "vitest";
import { Leader } from "./testing/leader.ts";
import { Upstream } from "./testing/upstream.ts";

const { signal } = new AbortController();
const text = workloadText();
const move = { "live/web.toml": null, "other/web.toml": text };

async function twoSources({ prune = true, isOneRepository = true } = {}) {
  const leader = new Leader({ prune });
  const upstream = isOneRepository ? leader.upstream : new Upstream(join(leader.folder, "second"));
  const repository = leader.open("other copy");
  const other = () => leader.world.get(gitSources, "other") as GitSource;
  const syncOther = async () => {
    await repository.sync(other(), true, signal);
    return showSource(leader.world, other(), leader.now);
  };
  leader.must(SetGitSource.of("other", { spec: { ...plainSpec, url: `${upstream.url}/`, paths: ["other"] } }));
  upstream.commit("theirs", { "other/b.toml": text });
  await leader.push("ours", { "live/a.toml": text, "live/web.toml": text });
  await syncOther();
  // Version 1 means that no event has touched the workload since it was declared.
  const web = () => [leader.world.get(workloads, "web")?.version, leader.world.get(ownerships, "workload/web")?.row.owner];
  return { leader, upstream, syncOther, web };
}

describe("a file that moves to another source", { timeout: 120_000 }, () => {
  it.each([true, false])("is handed over if its old source polls first (pruning: %s)", async (prune) => {
    const { leader, syncOther, web } = await twoSources({ prune });
    expect(await leader.push("move", move)).toBe("applied move");
    expect(leader.shown.applied?.plan.notes).toEqual(["workload web has moved to git source other"]);
    await syncOther();
    expect(web()).toEqual([1, "git:other"]);
  });

  it("is handed over if its new source polls first", async () => {
    const { leader, syncOther, web } = await twoSources();
    leader.upstream.commit("move", move);
    expect((await syncOther()).refused?.faults[0]?.hint).toContain("that source hands it over");
    await leader.sync();
    expect([(await syncOther()).refused, web()]).toEqual([null, [1, "git:other"]]);
  });

  it("of another repository is handed over if it is added there first", async () => {
    const { leader, upstream, syncOther, web } = await twoSources({ isOneRepository: false });
    upstream.commit("add", { "other/web.toml": text });
    await syncOther();
    await leader.push("remove", { "live/web.toml": null });
    await syncOther();
    expect(web()).toEqual([1, "git:other"]);
  });

  it("and breaks there is removed only after an approval", async () => {
    const { leader, web } = await twoSources();
    const broken = { ...move, "other/web.toml": workloadText('env_file = "left-behind.env"') };
    expect(await leader.push("move", broken)).toMatch(/^waiting: the files of git source other have faults.*: workload web$/);
    expect(web()).toEqual([1, "git:fleet"]);
  });

  it("is told from a file that is deleted", async () => {
    const { leader } = await twoSources();
    await leader.push("delete", { "live/web.toml": null });
    expect(leader.world.get(workloads, "web")?.row.wanted).toBe("removed");
  });
});
