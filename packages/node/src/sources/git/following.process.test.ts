/** Which commit a source follows, which of its files it reads, and how it patches a blueprint, with the real `git`. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { sourceIn } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { exportTexts, objectsIn } from "@aether/core/internal/sources/testing/files";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Leader } from "./testing/leader.ts";

const web = { "live/web.toml": workloadText() };

describe("a source's ref", { timeout: 120_000 }, () => {
  it("HEAD is the default branch, also when that changes", async () => {
    const leader = new Leader({ ref: "HEAD" });
    expect(await leader.sync()).toBe("unreachable: the repository has no default branch with a commit");
    expect(await leader.push("one", web)).toBe("applied one");
    leader.upstream.git("checkout", "-q", "-b", "trunk");
    expect(await leader.push("two")).toBe("applied two");
    leader.upstream.git("checkout", "-q", "main");
    expect(await leader.push("three")).toMatch(/^waiting: the history was rewound or rewritten/);
  });

  it.each([2, 0])("may be one commit, with version %i of git's protocol", async (version) => {
    const leader = new Leader();
    if (version === 0) useProtocolZero(leader.folder);
    const one = leader.upstream.commit("one", web);
    const two = leader.upstream.commit("two");
    leader.upstream.commit("three");
    leader.upstream.git("branch", one);
    leader.configure({ ref: one.toUpperCase() });
    expect([await leader.sync(), await leader.push("four")]).toEqual(["applied one", "applied one"]);
    leader.configure({ ref: two });
    leader.repository = leader.open();
    expect(await leader.sync()).toBe("applied two");
    leader.configure({ ref: "0".repeat(39).concat("1") });
    expect(await leader.sync()).toMatch(/^unreachable: the repository has no commit 0+1$/);
    leader.configure({ ref: two.slice(0, 12) });
    expect(await leader.sync()).toMatch(/; for a commit, write its whole id$/);
  });
});

/** Puts a `git` before the real one that speaks as to a server without version 2. */
function useProtocolZero(folder: string): void {
  const path = process.env["PATH"] ?? "";
  writeFileSync(join(folder, "git"), `#!/bin/sh\nPATH='${path}' exec git -c protocol.version=0 "$@"\n`, { mode: 0o755 });
  vi.stubEnv("PATH", `${folder}:${path}`);
  onTestFinished(() => void vi.unstubAllEnvs());
}

it("an edit of a blueprint with stages and included files becomes a patch of one line", { timeout: 120_000 }, async () => {
  const leader = new Leader({ stage: "production" });
  const blueprint = `name = "blog"
[[services]]
name = "web"
command = ["nginx"]
memory = "64MiB"
files = [{ path = "nginx.conf", source = "nginx.conf" }]
[[services]]
name = "db"
command = ["mariadbd"]
memory = "128MiB"
[stages.production.services.db]
memory = "384MiB" # measured
`;
  expect(await leader.push("one", { "live/blueprint.toml": blueprint, "live/nginx.conf": "daemon off;\n" })).toBe("applied one");
  const changedLines = async (before: string, after: string) => {
    const texts = Object.entries(exportTexts(leader.world, operator)).map(([name, text]) => [name, text.replace(before, after)]);
    const proposed = objectsIn(Object.fromEntries(texts), leader.world, operator).filter(({ kind }) => kind === "application");
    const source = sourceIn(leader.world);
    const { patch, notes } = await leader.repository.makePatch(source, source.row.base!, new AbortController().signal, proposed);
    return [...(patch.match(/^[-+]\w.*/gm) ?? []), ...notes];
  };
  expect(await changedLines("64MiB", "96MiB")).toEqual(['-memory = "64MiB"', '+memory = "96MiB"']);
  expect(await changedLines("384MiB", "512MiB")).toEqual(['-memory = "384MiB" # measured', '+memory = "512MiB" # measured']);
});

describe("other tools' files", { timeout: 120_000 }, () => {
  const others = {
    "live/package.json": '{ "name": "web", "scripts": {} }',
    "live/package-lock.json": " ".repeat(3 * 2 ** 20),
    "live/secrets.enc.json": '{ "key": "x", "sops": {} }',
  };

  it("are left out with a note, unless a path names them", async () => {
    const leader = new Leader();
    expect(await leader.push("one", others)).toBe(
      "refused: the commit has no .toml, .json or .sops.yaml file of Aether's at live",
    );
    expect(await leader.push("two", web)).toBe("applied two");
    expect(leader.shown.applied?.plan.notes).toEqual([
      "live/secrets.enc.json sets no secrets: only *.sops.yaml and *.sops.json are decrypted",
      "left out as files of other tools: live/package-lock.json, live/package.json, live/secrets.enc.json",
    ]);
    leader.configure({ paths: ["live", "live/package.json"] });
    expect(await leader.sync()).toMatch(/^refused: live\/package.json:1:/);
    expect(leader.shown.refused?.faults[0]?.hint).toContain("name Aether's files with --path");
  });

  it("do not hide a misspelt file of Aether's: it is refused, or its object's removal waits", async () => {
    const leader = new Leader({ pruneMax: 5 });
    await leader.push("one", { ...web, ...others, "live/cache.toml": 'command = ["cache"]' });
    expect(await leader.push("two", { "live/cache.toml": 'comand = ["cache"]' })).toMatch(/^refused: live\/cache.toml:1:1: /);
    expect(await leader.push("three", { "live/cache.toml": 'program = ["x"]' })).toBe(
      "waiting: it removes workload cache, whose name is in live/cache.toml, which is left out as another tool's",
    );
    expect(await leader.push("four", { "live/cache.toml": null })).toBe("applied four");
  });
});
