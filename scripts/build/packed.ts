/**
 * A daemon keeps its whole source in memory. So it carries the large parts that few daemons need compressed, and unpacks each at its first
 * use: undici, the dashboard's page, and the programs that it starts.
 */
import { brotliCompressSync, constants } from "node:zlib";
import { build, type Plugin } from "esbuild";

/** An expression whose value is `text`. */
export function packText(text: string): string {
  // The highest quality would take seconds of every build.
  const packed = brotliCompressSync(text, { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } }).toString("base64");
  return `require("node:zlib").brotliDecompressSync(Buffer.from("${packed}", "base64")).toString()`;
}

const namespace = "packed-undici";
let undici: Promise<string> | undefined;

export const packedUndici: Plugin = {
  name: namespace,
  setup(plugin) {
    plugin.onResolve({ filter: /^undici$/ }, ({ path }) => ({ namespace, path }));
    plugin.onLoad({ namespace, filter: /./ }, async () => ({
      contents: `
        const source = ${await (undici ??= packUndici())};
        const library = { exports: {} };
        const load = require("node:vm").compileFunction(source, ["module", "exports", "require"], { filename: "undici" });
        load(library, library.exports, process.getBuiltinModule);
        export default library.exports;`,
    }));
  },
};

async function packUndici(): Promise<string> {
  const { outputFiles } = await build({
    absWorkingDir: import.meta.dirname,
    entryPoints: ["undici"],
    bundle: true,
    platform: "node",
    minifyWhitespace: true,
    minifySyntax: true,
    write: false,
  });
  return packText(outputFiles[0]?.text ?? "");
}
