/**
 * A daemon keeps its whole source in memory, and V8 keeps a record of each function in it. So the code that a daemon loads only on demand lies
 * compressed in its file, and is compiled at its first `import()`. The daemon stays one file, which an upgrade may replace while it runs.
 * The build has two steps: esbuild splits the daemon into chunks, and then joins them again, with a stub in place of each packed chunk.
 */
import { basename, dirname, join, resolve } from "node:path";
import { build, transform, type BuildOptions, type Metafile, type Plugin } from "esbuild";
import { parseSync, Visitor, type ESTree } from "rolldown/utils";
import { finishText } from "./bundle-text.ts";
import { packText } from "./packed.ts";

/** A smaller chunk is hardly longer than its stub. */
const packedBytesMin = 3_000;

export interface SplitDaemon {
  /** Of the daemon's sources. */
  readonly metafile: Metafile;
  /** Gives the chunks to the build that joins them. */
  readonly plugin: Plugin;
}

/** `startModules`: what every start loads by `import()`, from the repository's root. They stay plain, with all that they import. */
export async function splitDaemon(entry: string, startModules: readonly string[], options: BuildOptions): Promise<SplitDaemon> {
  const root = options.absWorkingDir!;
  const { outputFiles, metafile } = await build({
    ...options,
    entryPoints: [entry],
    outdir: dirname(entry),
    splitting: true,
    chunkNames: "[name]-[hash]",
    minifySyntax: false,
    banner: {},
    sourcemap: "external",
    sourcesContent: false,
    metafile: true,
    write: false,
  });
  const texts = new Map(outputFiles.map(({ path, text }) => [path, text]));
  const atStart = listStartChunks(metafile, [entry, ...startModules], root);
  const reassigned = new Map(
    [...texts].filter(([path]) => path.endsWith(".js")).map(([path, text]) => [path, listReassigned(path, text)]),
  );

  async function load(path: string): Promise<string> {
    const text = texts.get(path)!;
    const stub = atStart.has(path) || text.length < packedBytesMin ? null : await packChunk(path, text, reassigned);
    const map = Buffer.from(texts.get(`${path}.map`)!).toString("base64");
    return stub ?? `${text}//# sourceMappingURL=data:application/json;base64,${map}\n`;
  }
  const plugin: Plugin = {
    name: "daemon-parts",
    setup(joining) {
      joining.onResolve({ filter: /./ }, ({ kind, path }) => {
        if (kind === "entry-point") return { path: entry.replace(/\.ts$/, ".js") };
        return isChunk(path) ? { path: join(dirname(entry), path) } : { path, external: true };
      });
      joining.onLoad({ filter: /./ }, async ({ path }) => ({ contents: await load(path) }));
    },
  };
  return { metafile, plugin };
}

const isChunk = (specifier: string): boolean => specifier.startsWith("./");

function listStartChunks({ outputs }: Metafile, modules: readonly string[], root: string): ReadonlySet<string> {
  const chunks = new Set<string>();
  for (const module of modules) {
    const chunk = Object.keys(outputs).find((name) => resolve(root, outputs[name]!.entryPoint ?? "") === resolve(root, module));
    if (chunk === undefined) throw new Error(`the daemon has no import() of ${module}`);
    chunks.add(chunk);
  }
  for (const chunk of chunks)
    for (const { path, kind } of outputs[chunk]?.imports ?? []) if (kind === "import-statement") chunks.add(path);
  return new Set([...chunks].map((chunk) => resolve(root, chunk)));
}

/** The names that a chunk assigns after their declaration. esbuild gives no inner variable the name of one at the top. */
function listReassigned(path: string, text: string): ReadonlySet<string> {
  const names = new Set<string>();
  const add = (target: ESTree.Node | null): void => listTargets(target).forEach((name) => names.add(name));
  new Visitor({
    AssignmentExpression: ({ left }) => add(left),
    UpdateExpression: ({ argument }) => add(argument),
    ForInStatement: ({ left }) => add(left),
    ForOfStatement: ({ left }) => add(left),
  }).visit(parseSync(path, text, { sourceType: "module" }).program);
  return names;
}

/** The variables that the left side of an assignment sets. */
function listTargets(target: ESTree.Node | null): readonly string[] {
  switch (target?.type) {
    case "Identifier":
      return [target.name];
    case "ArrayPattern":
      return target.elements.flatMap(listTargets);
    case "ObjectPattern":
      return target.properties.flatMap(listTargets);
    case "Property":
      return listTargets(target.value);
    case "AssignmentPattern":
      return listTargets(target.left);
    case "RestElement":
      return listTargets(target.argument);
    default:
      return [];
  }
}

/**
 * A module with the imports and exports of the chunk, which unpacks and runs the rest. Values pass between the two once. So the result is
 * null for a chunk that shares a variable which is assigned later.
 */
async function packChunk(
  path: string,
  chunk: string,
  reassigned: ReadonlyMap<string, ReadonlySet<string>>,
): Promise<string | null> {
  // That of a CommonJS package ends with its default export.
  const text = chunk.replace(/\nexport default (.*);\n$/, "\nvar partDefault = $1;\nexport {\n  partDefault as default\n};\n");
  const { staticImports, dynamicImports, importMetas } = parseSync(path, text, { sourceType: "module" }).module;
  const imports = staticImports.filter(({ moduleRequest }) => isChunk(moduleRequest.value));
  const imported = imports.flatMap(({ entries }) => entries.map(({ localName }) => localName.value));
  // esbuild ends a chunk with the list of its exports.
  const listed = /^export \{\n([^}]*)\};\n$(?![^])/m.exec(text);
  const exported = new Set(listed?.[1]!.split(",").map((line) => line.trim().split(" ")[0]!));
  const own = [...exported.difference(new Set(imported))];

  const importsVariable = imports.some(({ moduleRequest, entries }) =>
    entries.some(({ importName }) => reassigned.get(join(dirname(path), moduleRequest.value))!.has(importName.name ?? "")),
  );
  if (importsVariable || own.some((name) => reassigned.get(path)!.has(name))) return null;

  const slice = ({ start, end }: Span): string => text.slice(start, end);
  const body = replaceSpans(text.slice(0, listed?.index), [
    ...imports.map((span) => ({ span, by: "" })),
    ...importMetas.map((span) => ({ span, by: "partMeta" })),
    ...dynamicImports.map((span, index) => ({ span, by: `partLoaders[${index}]()` })),
  ]);
  // Its imports of Node's modules become calls of require, so they too are loaded on demand.
  const { code } = await transform(`const [${imported.join()}] = partImports;\n${body}\npartExports.push(${own.join()});`, {
    format: "cjs",
    platform: "node",
    banner: '"use strict";',
    minifyWhitespace: true,
    minifySyntax: true,
    legalComments: "none",
    lineLimit: 500,
  });
  const loaders = dynamicImports.map((span) => `() => ${slice(span)}`);
  return `${imports.map(slice).join("\n")}
    const partExports = [];
    require("node:vm").compileFunction(
      ${packText(finishText(code))},
      ["partImports", "partExports", "partLoaders", "partMeta", "require"],
      { filename: ${JSON.stringify(basename(path))} },
    )([${imported.join()}], partExports, [${loaders.join()}], import.meta, require);
    const [${own.join()}] = partExports;
    ${listed?.[0] ?? ""}`;
}

interface Span {
  readonly start: number;
  readonly end: number;
}

function replaceSpans(text: string, changes: readonly { readonly span: Span; readonly by: string }[]): string {
  const fromLast = changes.toSorted((a, b) => b.span.start - a.span.start);
  return fromLast.reduce((changed, { span, by }) => changed.slice(0, span.start) + by + changed.slice(span.end), text);
}
