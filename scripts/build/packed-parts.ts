/**
 * V8 scans all source of a program at its start, and keeps it in memory. So what a member seldom runs is bundled by itself, and lies
 * compressed in aetherd.js until it is imported. aetherd.js stays one file: ids, signatures and upgrades cover the parts, and no update of
 * the installation can take one away from a running daemon.
 *
 * A part has its own copy of every module that it imports. It must share no state and no class with the rest.
 */
import { basename, join, relative } from "node:path";
import { brotliCompressSync, constants } from "node:zlib";
import { build, type BuildOptions, type Metafile, type Plugin } from "esbuild";
import { finishText } from "./bundle-text.ts";

const root = join(import.meta.dirname, "../..");

const libraries = /^(?:@peculiar\/x509|age-encryption|jose|nodemailer|undici|yaml)$/;
const ownModules = ["packages/node/src/daemon/host-programs.ts", "packages/node/src/monitoring/dashboard-page/bundle.ts"];

/** The two higher qualities take ten times as long. */
const compression = { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } };

/** `options`: how each part is built. `metafiles` gets the metafile of each, for the licence notices. */
export function packedParts(options: BuildOptions, metafiles: Metafile[]): Plugin {
  const pack = async (entry: string) => {
    const made = await build({
      ...options,
      entryPoints: [entry],
      format: "cjs",
      banner: { js: '"use strict";' },
      define: { "import.meta": "importMeta" },
      // A function that vm has compiled can only require.
      supported: { "dynamic-import": false },
      metafile: true,
      write: false,
    });
    metafiles.push(made.metafile);
    const base64 = brotliCompressSync(finishText(made.outputFiles[0]!.text), compression).toString("base64");
    const contents = `module.exports = require("./unpack-part.ts").unpackPart("${basename(entry, ".ts")}", "${base64}");`;
    return { contents, resolveDir: import.meta.dirname };
  };
  return {
    name: "packed-parts",
    setup(plugin) {
      plugin.onResolve({ filter: libraries }, ({ path }) => ({ path, namespace: "packed" }));
      plugin.onResolve({ filter: /\/(?:host-programs|bundle)\.ts$/ }, ({ path, resolveDir }) => {
        const file = relative(root, join(resolveDir, path));
        return ownModules.includes(file) ? { path: `./${file}`, namespace: "packed" } : null;
      });
      plugin.onLoad({ filter: /./, namespace: "packed" }, ({ path }) => pack(path));
    },
  };
}
