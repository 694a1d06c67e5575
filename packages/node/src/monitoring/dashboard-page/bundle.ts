/** Bundles the dashboard's page from packages/node/page. In the shipped daemon, .ci/build.ts puts the result in place of this file. */
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Metafile, Plugin } from "esbuild";

const at = (file: string): string => join(import.meta.dirname, "../../../page", file);

export const bundlePage = () =>
  bundleFiles(
    [
      { in: join(import.meta.dirname, "../../../page/main.ts"), out: "page" },
      { in: at("styles/page.css"), out: "page" },
      { in: at("index.html"), out: "index" },
      { in: at("icon.svg"), out: "icon" },
    ],
    [allStyles, oneFirstChunk],
  );

/** A new style sheet needs no line in page.css. */
const allStyles: Plugin = {
  name: "all-styles",
  setup(build) {
    build.onLoad({ filter: /styles[\\/]page\.css$/ }, ({ path }) => {
      const first = readFileSync(path, "utf8");
      const others = readdirSync(dirname(path)).filter((file) => file !== "page.css" && !first.includes(`"./${file}"`));
      return {
        contents:
          first +
          others
            .toSorted()
            .map((file) => `@import "./${file}";\n`)
            .join(""),
        loader: "css",
      };
    });
  },
};

/**
 * esbuild makes a chunk for each set of views that share some code, which would cut the first screen into dozens of requests. If every view
 * imports all of the first screen, that stays in one piece.
 */
const oneFirstChunk: Plugin = {
  name: "one-first-chunk",
  setup(build) {
    build.onLoad({ filter: /page[\\/]views[\\/][^\\/]+\.tsx$/ }, ({ path }) => ({
      contents: `import "../main.ts";${readFileSync(path, "utf8")}`,
      loader: "tsx",
    }));
  },
};

/** The text of each file, by its name. */
export async function bundleFiles(
  entryPoints: { in: string; out: string }[],
  plugins: Plugin[] = [],
): Promise<{ readonly texts: Readonly<Record<string, string>>; readonly metafile?: Metafile }> {
  const { build } = await import("esbuild");
  const { outputFiles, metafile } = await build({
    absWorkingDir: join(import.meta.dirname, "../../../../.."),
    entryPoints,
    plugins,
    loader: { ".html": "copy", ".svg": "copy" },
    outdir: "page",
    bundle: true,
    splitting: true,
    chunkNames: "[name]-[hash]",
    format: "esm",
    target: ["chrome123", "firefox121", "safari17.5"],
    minify: true,
    legalComments: "none",
    metafile: true,
    write: false,
  });
  return { texts: Object.fromEntries(outputFiles.map(({ path, text }) => [basename(path), text])), metafile };
}
