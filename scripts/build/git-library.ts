/**
 * Takes from isomorphic-git only what is used, since every member holds that text in memory. Its build for Node is CommonJS, from which
 * esbuild drops nothing, so its ES module is taken: 85 KB in place of 245 KB.
 */
import { join } from "node:path";
import type { Plugin } from "esbuild";

const esModule = join(import.meta.dirname, "../../node_modules/isomorphic-git/index.js");

export const gitLibrary: Plugin = {
  name: "git-library",
  setup(build) {
    build.onResolve({ filter: /^isomorphic-git$/ }, () => ({ path: esModule }));
    // Its dependencies do nothing on import, but do not declare that.
    build.onResolve({ filter: /^\w/ }, async ({ importer, path, kind, resolveDir }) => {
      if (importer !== esModule) return undefined;
      return { ...(await build.resolve(path, { kind, resolveDir })), sideEffects: false };
    });
  },
};
