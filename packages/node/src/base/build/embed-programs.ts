/** The plugin of esbuild that every bundle of our sources needs. A module that imports `embed` gets one that holds its programs' texts. */
import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import type { Plugin } from "esbuild";
import { embed } from "@aether/core/internal/kernel/programs/embed";

/** A bundle names its modules, and must not depend on where the checkout is. */
const root = join(import.meta.dirname, "../../../../..");

export const embedPrograms: Plugin = {
  name: "embed-programs",
  setup(build) {
    build.onResolve({ filter: /\/programs\/embed(?:\.ts)?$/ }, ({ importer }) => ({
      namespace: "programs",
      path: relative(root, importer),
    }));
    build.onLoad({ namespace: "programs", filter: /./ }, ({ path }) => {
      const module = pathToFileURL(join(root, path));
      const texts = listEmbeddedPaths(readFileSync(module, "utf8")).map((program) => [program, embed(module.href, program)]);
      return {
        contents: `const texts = ${JSON.stringify(Object.fromEntries(texts))}; export const embed = (_, path) => texts[path];`,
      };
    });
  },
};

function listEmbeddedPaths(source: string): readonly string[] {
  return [...source.matchAll(/\bembed\((?:\s*import\.meta\.url,\s*"([^"]+)",?\s*\))?/g)].map(([, path]) => {
    if (path === undefined)
      throw new Error("the build cannot find a program: call embed with import.meta.url and a literal path");
    return path;
  });
}
