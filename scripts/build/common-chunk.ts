/**
 * esbuild makes a chunk for each set of commands that share some code, and Node takes a millisecond to load a chunk, however small. Code stays
 * in one piece if every command that imports a part of it imports all. So the build adds imports for these groups:
 * - common: what most commands need. Without this a list takes 1.3 times the CPU time.
 * - table: the table of all commands.
 * - effect and plain: what `aether run` needs. Many commands share some of that, so it would be over a hundred chunks, and its start would
 *   take 1.5 times the CPU time. It is two groups, so that a command which needs no Effect loads none.
 */
import { join, relative } from "node:path";
import type { Metafile, Plugin, PluginBuild } from "esbuild";

type Graph = Metafile["inputs"];
type Group = "common" | "table" | "effect" | "plain";
type Groups = Readonly<Record<Group, readonly string[]>>;

const root = join(import.meta.dirname, "../..");
const inCommand = (file: string): string => join("packages/cli/src", file);

/** Every command pays for these, so none may need Effect. launch.process.test.ts holds their size. */
const commonModules: readonly string[] = [
  "main.ts",
  ...["list-items", "poll", "stale-reads"].map((name) => `base/context/${name}.ts`),
  ...["confirm", "counted", "interrupt", "progress", "result", "screen", "shell", "span", "table", "wait"].map(
    (name) => `base/terminal/${name}.ts`,
  ),
  "base/nodes/profile.ts",
  "base/placement/read.ts",
  "base/placement/text.ts",
  "workloads/workload/with-workloads.ts",
  "../../core/src/monitoring/finding/shown-state.ts",
].map(inCommand);

/** Their commands run only once the whole table of commands is loaded (everyday-commands.ts). */
const rarerDomains =
  /^packages\/cli\/src\/(?:bundles|cluster|fencing|identity|maintenance|metal|monitoring|network|sites|sources)\//;

export const commonChunk: Plugin = {
  name: "common-chunk",
  async setup(build) {
    const graph = await readGraph(build);
    const groups = makeGroups(graph);
    build.onResolve({ filter: /^@aether\/|^\..*\.ts$/ }, async ({ kind, path, resolveDir }) => {
      if (kind !== "dynamic-import") return undefined;
      const found = await build.resolve(path, { kind: "import-statement", resolveDir });
      return found.errors.length > 0 ? found : { namespace: "later", path: relative(root, found.path) };
    });
    build.onLoad({ namespace: "later", filter: /./ }, ({ path }) => {
      const imports = listGroups(graph, groups, path).map((name) => `import "group:${name}";`);
      return { contents: `${imports.join("")} export * from ${JSON.stringify(`./${path}`)};`, resolveDir: root };
    });
    // A group is a module, so that esbuild resolves its files once, and not for each command.
    build.onResolve({ filter: /^group:/ }, ({ path }) => ({ namespace: "group", path: path.slice("group:".length) }));
    build.onLoad({ namespace: "group", filter: /./ }, ({ path }) => ({
      contents: groups[path as Group].map((file) => `import ${JSON.stringify(`./${file}`)};`).join(""),
      resolveDir: root,
    }));
  },
};

/** The groups that a module which is loaded on demand imports. */
function listGroups(graph: Graph, groups: Groups, path: string): readonly Group[] {
  const chosen: Group[] = rarerDomains.test(path) ? ["common", "table"] : ["common"];
  // The modules that need Effect come first, because they bring some of the plain ones along.
  for (const name of ["effect", "plain"] as const) {
    const loaded = listLoaded(graph, [path, ...chosen.flatMap((each) => groups[each])]);
    if (groups[name].some((file) => loaded.has(file))) chosen.push(name);
  }
  return chosen;
}

/** Which of our modules imports what. */
async function readGraph({ esbuild, initialOptions: { entryPoints = [], external = [] } }: PluginBuild): Promise<Graph> {
  const { metafile } = await esbuild.build({
    entryPoints,
    external: [...external, "effect", "esbuild"],
    absWorkingDir: root,
    bundle: true,
    platform: "node",
    format: "esm",
    outdir: "unwritten",
    write: false,
    metafile: true,
  });
  return metafile.inputs;
}

function makeGroups(graph: Graph): Groups {
  const common = listLoaded(graph, commonModules);
  const loaded = [...listLoaded(graph, [inCommand("workloads/workload/run.ts")])];
  const own = loaded.filter((file) => file.startsWith("packages/") && !common.has(file));
  const needsEffect = (file: string): boolean => [...listLoaded(graph, [file])].some((other) => other.startsWith("effect/"));
  return {
    common: commonModules,
    table: [inCommand("commands.ts")],
    effect: own.filter(needsEffect),
    plain: own.filter((file) => !needsEffect(file)),
  };
}

/** These files, and all that their import statements load. */
function listLoaded(graph: Graph, files: readonly string[]): ReadonlySet<string> {
  const loaded = new Set(files);
  for (const file of loaded)
    for (const { path, kind } of graph[file]?.imports ?? []) if (kind === "import-statement") loaded.add(path);
  return loaded;
}
