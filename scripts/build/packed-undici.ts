/**
 * An agent keeps its source in memory, and undici would add a third to it. Only agents with a log sink or a bucket use the library, so
 * their build carries it compressed, and unpacks it at the first request.
 */
import { brotliCompressSync, constants } from "node:zlib";
import { build, type Plugin } from "esbuild";

const namespace = "packed-undici";

export const packedUndici: Plugin = {
  name: namespace,
  setup(plugin) {
    plugin.onResolve({ filter: /^undici$/ }, ({ path }) => ({ namespace, path }));
    plugin.onLoad({ namespace, filter: /./ }, async () => ({
      contents: `
        const source = require("node:zlib").brotliDecompressSync(Buffer.from("${await pack()}", "base64")).toString();
        const library = { exports: {} };
        const load = require("node:vm").compileFunction(source, ["module", "exports", "require"], { filename: "undici" });
        load(library, library.exports, process.getBuiltinModule);
        export default library.exports;`,
    }));
  },
};

async function pack(): Promise<string> {
  const { outputFiles } = await build({
    absWorkingDir: import.meta.dirname,
    entryPoints: ["undici"],
    bundle: true,
    platform: "node",
    minifyWhitespace: true,
    minifySyntax: true,
    write: false,
  });
  // The highest quality would take seconds of every build.
  return brotliCompressSync(outputFiles[0]?.text ?? "", { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } }).toString("base64");
}
