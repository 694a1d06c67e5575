/** Trees of Helm charts, with every chart's dependencies inside it, so that `helm install` needs no repository. */
import { hash } from "node:crypto";
import { mkdir, mkdtemp, readdir, readFile } from "node:fs/promises";
import { join, posix } from "node:path";
import type { RoleSpec } from "@aether/core/internal/bundles/spec/sections";
import { ifMissing, writeAtomically } from "@aether/system/internal/durable-file";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { dependenciesIn, listCharts, readValues } from "./chart-images.ts";
import type { GatherContext, Gatherer } from "./gatherer.ts";
import { fetchGitTree } from "./git-tree.ts";
import { runProgram } from "../../base/tools/programs.ts";
import { readTree, subtree, type Tree } from "./tree.ts";

interface ChartTree {
  readonly name: string;
  readonly commit?: string;
  readonly tree: Tree;
}

export const gatherCharts: Gatherer = async (spec, context) => {
  const trees = await fetchChartTrees(spec, context);
  const executables: string[] = [];
  for (const { name, commit, tree } of trees) {
    for (const [path, { bytes, mode }] of tree) {
      await context.addFile(`${name}/${path}`, bytes);
      if (mode !== 0o644) executables.push(`${name}/${path}`);
    }
    context.addToSbom({ type: "application", name, ...(commit && { version: commit }) });
  }
  const { helm_releases: releases = [] } = spec;
  for (const { name, chart } of releases) requireChart(trees, name, chart);
  if (trees.length === 0) return undefined;
  return { trees: trees.map(({ name }) => name), executables: executables.toSorted(), ...(releases.length > 0 && { releases }) };
};

function requireChart(trees: readonly ChartTree[], release: string, chart: string): void {
  const charts = trees.flatMap(({ name, tree }) => listCharts(tree).map((folder) => posix.join(name, folder)));
  if (charts.includes(chart)) return;
  const hint = `the charts are: ${charts.slice(0, 20).join(", ")}`;
  throw new Failure(exit.failed, `the release ${release} needs the chart ${chart}, which has no Chart.yaml`, hint);
}

/** The gatherer of images asks too. The second time, all comes from the cache. */
export async function fetchChartTrees({ helm_charts: sources }: RoleSpec, context: GatherContext): Promise<readonly ChartTree[]> {
  const trees: ChartTree[] = [];
  for (const { name, repo, ref, path = "" } of sources) {
    const fetched =
      repo === undefined ? { tree: await readTree(context.locate(path), path) } : await fetchGitTree({ repo, ref }, context);
    for (const folder of listCharts(fetched.tree)) await addDependencies(fetched.tree, folder, context, []);
    trees.push({ name, ...fetched });
  }
  return trees;
}

/** `helm dependency update` is not used: it writes the time into Chart.lock and into the archives that it packs. */
async function addDependencies(tree: Tree, folder: string, context: GatherContext, dependents: readonly string[]): Promise<void> {
  const at = (...parts: string[]): string => posix.join(folder, ...parts);
  const read = (...files: string[]) => files.flatMap((file) => dependenciesIn(readValues(tree, at(file))));
  const locked = read("Chart.lock", "requirements.lock");
  for (const dependency of read("Chart.yaml", "requirements.yaml")) {
    const { name = "", repository = "", version = "" } = dependency as Readonly<Record<string, string | undefined>>;
    const refuse = (why: string, hint: string) =>
      new Failure(exit.failed, `${at("Chart.yaml")}: the dependency ${name} ${why}`, hint);
    if (!/^\w[\w.-]*$/.test(name)) throw refuse("has no valid name", "correct it");
    const isPacked = (file: string): boolean =>
      file.startsWith(`${name}-`) && /^v?\d+\.\d[^/]*\.tgz$/.test(file.slice(name.length + 1));
    if (tree.has(at("charts", name, "Chart.yaml")) || [...subtree(tree, at("charts")).keys()].some(isPacked)) continue;
    if (/^(?:https?|oci):\/\//.test(repository)) {
      const exact = locked.find((one) => one["name"] === name && one["repository"] === repository)?.["version"];
      const { file, bytes } = await pullChart(repository, name, typeof exact === "string" ? exact : version, context);
      tree.set(at("charts", file), { bytes, mode: 0o644 });
      continue;
    }
    const source = at(repository.replace(/^file:\/\//, "")).replace(/\/$/, "");
    if (
      !repository.startsWith("file://") ||
      !tree.has(posix.join(source, "Chart.yaml")) ||
      [folder, ...dependents].includes(source)
    )
      throw refuse(
        "is not in the tree, or needs this chart itself",
        "give it a repository with https://, oci://, or file:// inside the tree",
      );
    await addDependencies(tree, source, context, [...dependents, folder]);
    for (const [path, file] of subtree(tree, source)) tree.set(at("charts", name, path), file);
  }
}

/** Helm resolves the range of versions. The lock pins the result as "FILE sha256:HEX". */
async function pullChart(repository: string, name: string, range: string, context: GatherContext) {
  const cached = (digest: string): string => join(context.cache, "charts", digest.replaceAll(/\W/g, "-"));
  const pull = async (version: string): Promise<string> => {
    const cwd = await mkdtemp(join(context.scratch, "chart-"));
    const from = repository.startsWith("oci://")
      ? ["--", `${repository.replace(/\/$/, "")}/${name}`]
      : [`--repo=${repository}`, "--", name];
    const purpose = {
      what: `fetch the chart ${name} from ${repository}`,
      hint: "check the dependency in Chart.yaml",
      env: context.env,
      cwd,
    };
    await runProgram(["helm", "pull", `--version=${version}`, ...from], purpose);
    const [file = ""] = await readdir(cwd);
    const bytes = await readFile(join(cwd, file));
    const digest = `sha256:${hash("sha256", bytes)}`;
    await mkdir(join(context.cache, "charts"), { recursive: true });
    await writeAtomically(cached(digest), bytes, { draft: `${cached(digest)}.${posix.basename(cwd)}` });
    return `${file} ${digest}`;
  };
  const [file = "", digest = ""] = (await context.pin(`chart ${repository} ${name} ${range}`, () => pull(range))).split(" ");
  const readCached = async (): Promise<Buffer | null> => {
    const bytes = await readFile(cached(digest)).catch(ifMissing(null));
    return bytes !== null && `sha256:${hash("sha256", bytes)}` === digest ? bytes : null;
  };
  const bytes = (await readCached()) ?? (await pull(file.slice(name.length + 1, -".tgz".length)).then(readCached));
  if (bytes !== null) return { file: posix.basename(file), bytes };
  throw new Failure(
    exit.rejected,
    `${file} at ${repository} is not the one in the lock`,
    "if the change is expected, remove its entry from the lock",
  );
}
