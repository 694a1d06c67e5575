/** Bundles the dashboard's page from packages/node/page. In the shipped daemon, the build puts the result in place of this file. */
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import type { Metafile, Plugin } from "esbuild";
import { embedPrograms } from "../../base/build/embed-programs.ts";

const at = (file: string): string => join(import.meta.dirname, "../../../page", file);

export const bundlePage = () =>
  bundleFiles(
    [
      { in: join(import.meta.dirname, "../../../page/main.ts"), out: "page" },
      { in: at("styles/page.css"), out: "page" },
      { in: join(import.meta.dirname, "../../../page/worker.ts"), out: "worker" },
      { in: at("index.html"), out: "index" },
      { in: at("icon.svg"), out: "icon" },
    ],
    [allStyles, oneFirstChunk],
  ).then(withPreloads);

/** page.js only imports the first screen's chunk, which the browser would ask for one round trip later. */
function withPreloads({ texts, metafile }: Awaited<ReturnType<typeof bundleFiles>>): Awaited<ReturnType<typeof bundleFiles>> {
  const chunks = metafile!.outputs["page/page.js"]!.imports.filter(({ kind }) => kind === "import-statement");
  const links = chunks.map(({ path }) => `<link rel="modulepreload" href="/${basename(path)}" />`).join("");
  return { texts: { ...texts, "index.html": texts["index.html"]!.replace("</head>", `${links}</head>`) }, metafile: metafile! };
}

/** A new style sheet needs no line in page.css. */
const allStyles: Plugin = {
  name: "all-styles",
  setup(build) {
    build.onLoad({ filter: /styles[\\/]page\.css$/ }, ({ path }) => {
      const first = readFileSync(path, "utf8");
      const others = readdirSync(dirname(path)).filter((file) => file !== "page.css" && !first.includes(`"./${file}"`));
      const imports = others.toSorted().map((file) => `@import url(./${file});\n`);
      return { contents: first + imports.join(""), loader: "css" };
    });
  },
};

const importOfMain = `import ${JSON.stringify(at("main.ts"))};`;

/**
 * esbuild makes a chunk for each set of views that share some code, which would cut the first screen into dozens of requests. If every view
 * imports all of the first screen, that stays in one piece.
 */
const oneFirstChunk: Plugin = {
  name: "one-first-chunk",
  setup(build) {
    build.onLoad({ filter: /page[\\/]views[\\/][^\\/]+\.tsx$/ }, ({ path }) => ({
      contents: `${importOfMain}${readFileSync(path, "utf8")}`,
      loader: "tsx",
    }));
    // The same for what the page's own files load by name. No hook sees the imports that a pattern makes.
    build.onResolve({ filter: /^\.\.?\/.*\.tsx?$/ }, ({ kind, path, resolveDir }) =>
      kind === "dynamic-import" ? { namespace: "later", path: relative(at(""), join(resolveDir, path)) } : undefined,
    );
    build.onLoad({ namespace: "later", filter: /./ }, ({ path }) => ({
      contents: `${importOfMain} export * from ${JSON.stringify(`./${path}`)};`,
      resolveDir: at(""),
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
    plugins: [embedPrograms, ...plugins],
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
