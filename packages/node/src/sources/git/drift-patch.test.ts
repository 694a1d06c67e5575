import { posix } from "node:path";
import { plainSpec, SourceBench, sourceIn } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { workloadText } from "@aether/core/internal/sources/testing/apply-bench";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { expect, it } from "vitest";
import { FileReader } from "./commit-files.ts";
import type { CommitTree, TreeEntry } from "./commit-tree.ts";
import { makeDriftPatch } from "./drift-patch.ts";
import { Pinner, type PinnerParts } from "./pins.ts";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";

/** The commit has `committed` in web.toml, and app.jar with the content of app:1. A person has applied `changed`. */
function patchFor(committed: string, changed: string, level?: number) {
  const bench = new SourceBench();
  bench.set({ drift: "record" });
  bench.commit("first", { "web.toml": workloadText('artifact = "app:1"') });
  bench.applyFiles({ "web.toml": workloadText(changed) });
  if (level !== undefined) bench.apply([FeatureLevelRaised.of("home", { from: 8, level })]);
  const entries = [".", "web.toml", "app.jar"].map((path): TreeEntry => ({
    path,
    type: path === "." ? "folder" : "file",
    id: "id",
    bytes: 1,
    isExecutable: false,
  }));
  const tree = {
    find: (written: string) => entries.find(({ path }) => path === posix.normalize(written)) ?? { cause: "not there" },
    childrenOf: () => entries.slice(1),
    read: async () => Buffer.from(workloadText(committed)),
  } as unknown as CommitTree;
  const digests = new Map([["id app.jar", { digest: `sha256:${"1".repeat(64)}`, name: "app.jar" }]]);
  const resolveImage = async (reference: string) => reference;
  const pinner = new Pinner(tree, {
    world: bench.world,
    actor: operator,
    known: [],
    digests,
    resolveImage,
  } as unknown as PinnerParts);
  return makeDriftPatch(bench.world, sourceIn(bench.world), {
    tree,
    reader: new FileReader(tree, plainSpec, pinner.projectPorts),
    pinner,
  });
}

it("a patch that replaces a path by an uploaded artifact says that the repository lacks this code", async () => {
  expect(await patchFor('artifact = "./app.jar"', 'artifact = "app:2"')).toEqual({
    patch: expect.stringContaining('+artifact = "app:2"'),
    notes: [expect.stringContaining("web.toml now names the cluster's artifact app:2: this code is not in the repository")],
  });
  expect((await patchFor('artifact = "./app.jar"', 'artifact = "app:1"\nreplicas = 2')).notes).toEqual([]);
  expect((await patchFor('artifact = "app:1"', 'artifact = "app:2"')).notes).toEqual([]);
});

it("a patch keeps the file's spelling of the number of instances", async () => {
  const { patch } = await patchFor('artifact = "app:1"\ninstances = 1', 'artifact = "app:1"\nreplicas = 2');
  expect(patch).toContain("+instances = 2");
});

it("a patch edits single lines for a container from before an upgrade, which requires no volumes yet", async () => {
  const image = `image = "example.org/app@sha256:${"1".repeat(64)}"`;
  const { patch, notes } = await patchFor(image, `${image}\nreplicas = 2`, 9);
  expect(patch.match(/^[+-]\w.*/gm)).toEqual(["+replicas = 2"]);
  expect(notes).toEqual([]);
});
