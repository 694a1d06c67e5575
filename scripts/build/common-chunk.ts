/**
 * esbuild makes a chunk for each set of commands that share some code, and Node takes a millisecond to load a chunk, however small. If every
 * command imports all that most of them need, that stays in one piece. Without this a list takes 1.3 times the CPU time.
 */
import { join, relative } from "node:path";
import type { Plugin } from "esbuild";

const root = join(import.meta.dirname, "../..");

/** Every command pays for these, so none may need Effect. launch.process.test.ts holds their size. */
const commonModules: readonly string[] = [
  "main.ts",
  ...["with-feature", "list-items", "poll", "stale-reads"].map((name) => `base/context/${name}.ts`),
  ...["confirm", "counted", "interrupt", "progress", "result", "screen", "shell", "span", "table", "wait"].map(
    (name) => `base/terminal/${name}.ts`,
  ),
  "base/nodes/profile.ts",
  "base/placement/read.ts",
  "base/placement/text.ts",
  "workloads/workload/with-workloads.ts",
  "../../core/src/monitoring/finding/shown-state.ts",
];

/** Their commands run only once the whole table of commands is loaded (everyday-commands.ts), so that table stays in one piece too. */
const rarerDomains =
  /^packages\/cli\/src\/(?:bundles|cluster|fencing|identity|maintenance|metal|monitoring|network|sites|sources)\//;

function importsOf(path: string): string {
  const files = rarerDomains.test(path) ? [...commonModules, "commands.ts"] : commonModules;
  return files.map((file) => `import ${JSON.stringify(`./packages/cli/src/${file}`)};`).join("");
}

export const commonChunk: Plugin = {
  name: "common-chunk",
  setup(build) {
    build.onResolve({ filter: /^@aether\/|^\..*\.ts$/ }, async ({ kind, path, resolveDir }) => {
      if (kind !== "dynamic-import") return undefined;
      const found = await build.resolve(path, { kind: "import-statement", resolveDir });
      return found.errors.length > 0 ? found : { namespace: "later", path: relative(root, found.path) };
    });
    build.onLoad({ namespace: "later", filter: /./ }, ({ path }) => ({
      contents: `${importsOf(path)} export * from ${JSON.stringify(`./${path}`)};`,
      resolveDir: root,
    }));
  },
};
