/**
 * Makes the command load each of Node's own modules when it first uses it. An import would load the module at the start, and read all its
 * getters, each of which loads more of Node: for a list, some 30 modules that it never calls.
 */
import type { Plugin } from "esbuild";

/**
 * esbuild turns `readFileSync(…)` into `fs.readFileSync(…)`, where `fs` has the prototype of the module's exports and a copy of their own
 * properties. So these exports have none, and their prototype asks Node.
 */
const lazyModule = (name: string): string => `let loaded;
  module.exports = Object.create(new Proxy({}, { get: (_, key) => (loaded ??= require("${name}"))[key] }));`;

export const lazyBuiltins: Plugin = {
  name: "lazy-builtins",
  setup(build) {
    // A library may call or copy a module as a whole, so libraries get the real one.
    build.onResolve({ filter: /^node:/, namespace: "file" }, ({ kind, path, importer }) =>
      kind === "import-statement" && !importer.includes("/node_modules/") ? { path, namespace: "lazy" } : null,
    );
    build.onLoad({ filter: /./, namespace: "lazy" }, ({ path }) => ({ contents: lazyModule(path) }));
  },
};
