/**
 * Bundles the two commands: packages/cli/dist/aether.js in parts that load when they are needed, and packages/node/dist/aetherd.js
 * in one piece, because a daemon outlives the next build and must not look for parts that are gone. With a copy of the daemon, the
 * manual, the licence, the notices and the list of contents, packages/cli is then what people install.
 */
import { hash } from "node:crypto";
import { cpSync, existsSync, globSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { build, type BuildOptions, type Metafile, type OutputFile, type Plugin } from "esbuild";
import { bundlePage as bundleConsole } from "../../packages/cli/src/workloads/console/bundle.ts";
import { definitionsYaml } from "../../packages/kubernetes/src/kinds/definitions.ts";
import { embedPrograms } from "../../packages/node/src/base/build/embed-programs.ts";
import { bundlePage } from "../../packages/node/src/monitoring/dashboard-page/bundle.ts";
import { finishMappings, finishText } from "./bundle-text.ts";
import { commonChunk } from "./common-chunk.ts";
import { mcpEffect } from "./mcp-effect.ts";
import { packedUndici, packText } from "./packed.ts";
import { clientDeclarations } from "../../packaging/client-types.ts";
import { listContents, packageFiles } from "../../packaging/contents.ts";
import { bundledPackages, thirdPartyNotices } from "../../packaging/notices.ts";
import { buildFolder, buildRecordPath, readCommit, type BuildRecord } from "./record.ts";

const root = resolve(import.meta.dirname, "../..");
const at = (path: string): string => join(root, path);

/** The command finds the daemon and the installer beside itself, and the daemon its smaller build for agents. */
const daemons = ["aetherd", "aetherd-agent", "aether-installer"];
const copyOf = (daemon: string): string => at(`packages/cli/dist/${daemon}.js`);

/** Native modules, and those that ws looks for but does not need: found in node_modules at run time. */
const external = ["classic-level", "msgpackr-extract", "node-pty", "bufferutil", "utf-8-validate"];

/**
 * Importing a module of Node's reads all its getters, which load more of Node: `WebSocket` of node:http loads undici, and costs an agent 2 MiB.
 * Requiring it does not. esbuild would copy a required module's exports for each file that imports it, so one module does that for all.
 */
const requireBuiltins: Plugin = {
  name: "require-builtins",
  setup(plugin) {
    plugin.onResolve({ filter: /^node:(?:crypto|fs|http|tls|util)$/ }, ({ kind, path, namespace }) =>
      kind === "require-call" ? null : { path, namespace: namespace === "builtin" ? "required" : "builtin" },
    );
    plugin.onLoad({ filter: /./, namespace: "builtin" }, ({ path }) => ({
      contents: `export * from "${path}"; export default require("${path}");`,
    }));
    plugin.onLoad({ filter: /./, namespace: "required" }, ({ path }) => ({ contents: `module.exports = require("${path}");` }));
  },
};

const startedAtMs = Date.now();
const commit = readCommit();
const sourceMaps = new Set<string>();

const page = await bundlePage();
const consolePage = await bundleConsole();

/** The daemon carries the dashboard's page inside and the command the console's, so that neither needs esbuild. */
const embedPage = (filter: RegExp, { texts }: typeof page): Plugin => ({
  name: "embed-page",
  setup(plugin) {
    const contents = `export const bundlePage = async () => JSON.parse(${packText(JSON.stringify({ texts }))});`;
    plugin.onLoad({ filter }, () => ({ contents }));
  },
});

/** Making the OpenAPI document would stop a member for seconds. A test keeps the committed one equal to the routes. */
const embedApiDocument: Plugin = {
  name: "embed-api-document",
  setup(plugin) {
    const contents = `export const openApiDocument = () => ${packText(readFileSync(at("fixtures/api/openapi.json"), "utf8"))};`;
    plugin.onLoad({ filter: /core\/src\/api\/document\.ts$/ }, () => ({ contents }));
  },
};

const shared: BuildOptions = {
  absWorkingDir: root,
  bundle: true,
  platform: "node",
  format: "esm",
  entryNames: "[name]",
  target: "node26",
  external,
  // Readable: a stack trace names functions, and parsing it costs a command less than 2 ms.
  minifySyntax: true,
  // Packages of both kinds give their ES modules, so that named imports are what they are without a bundle.
  mainFields: ["module", "main"],
  legalComments: "none",
  metafile: true,
  logLevel: "warning",
  // CommonJS packages inside the bundle call require for node's own modules.
  banner: { js: 'import { createRequire as requireFrom } from "node:module"; const require = requireFrom(import.meta.url);' },
};

async function bundle(names: readonly string[], folder: string, options: BuildOptions): Promise<Metafile> {
  const made = await build({
    ...shared,
    ...options,
    plugins: [embedPrograms, ...(options.plugins ?? [])],
    entryPoints: names.map((name) => at(`${folder}/src/${name}.ts`)),
    outdir: at(`${folder}/dist`),
    sourcemap: "external",
    sourcesContent: false,
    write: false,
  });
  writeOutputs(made.outputFiles);
  const { metafile } = made;
  if (metafile === undefined) throw new Error("esbuild was asked for a metafile");
  const outputs = Object.keys(metafile.outputs).filter((output) => output.endsWith(".js"));
  const ofDaemons = daemons.map((daemon) => at(`${folder}/dist/${daemon}.js`));
  removeOld(at(`${folder}/dist`), new Set([...outputs.map((output) => at(output)), ...ofDaemons]));
  const bytes = outputs.reduce((sum, output) => sum + metafile.outputs[output]!.bytes, 0);
  console.error(
    `${relative(root, at(`${folder}/dist/${names[0]}.js`))}: ${outputs.length} files, ${Math.round(bytes / 1024)} KiB`,
  );
  return metafile;
}

/** The source maps stay outside the packages, so that none is shipped. */
function writeOutputs(files: readonly OutputFile[]): void {
  const texts = new Map(files.map(({ path, text }) => [path, text]));
  for (const [path, text] of texts) {
    const mapText = texts.get(`${path}.map`);
    if (mapText === undefined) continue;
    const mapPath = join(buildFolder, `${basename(path)}.map`);
    const map = JSON.parse(mapText) as { readonly mappings: string };
    const sourceRoot = `${relative(buildFolder, dirname(path))}/`;
    replaceOld(mapPath, Buffer.from(JSON.stringify({ ...map, sourceRoot, mappings: finishMappings(text, map.mappings) })));
    replaceOld(path, Buffer.from(`${finishText(text)}//# sourceMappingURL=${relative(dirname(path), mapPath)}\n`));
    sourceMaps.add(mapPath);
  }
}

/** In one step, and only where it is another: daemons and commands may be starting meanwhile. */
function replaceOld(path: string, contents: Uint8Array): void {
  if (existsSync(path) && readFileSync(path).equals(contents)) return;
  mkdirSync(dirname(path), { recursive: true });
  const making = `${path}.making-${process.pid}`;
  writeFileSync(making, contents);
  renameSync(making, path);
}

/** Parts of earlier builds. Those with the same content kept their names, so a command that runs meanwhile finds its parts. */
function removeOld(dist: string, made: ReadonlySet<string>): void {
  for (const file of readdirSync(dist, { recursive: true, withFileTypes: true })) {
    const path = join(file.parentPath, file.name);
    if (file.isFile() && !made.has(path) && /\.js(\.map)?$/.test(path)) rmSync(path);
  }
}

/** A daemon keeps its source in memory, of which a quarter would be whitespace. Names stay, for stack traces. */
const resident: BuildOptions = { minifyWhitespace: true };

/** A daemon carries such a program as a text, and so parses none of it itself. The module `filter` exports the text as `name`. */
async function carriedProgram(entry: string, filter: RegExp, name: string) {
  const { outputFiles, metafile } = await build({
    ...shared,
    entryPoints: [at(entry)],
    format: "iife",
    banner: { js: '"use strict";' },
    minify: true,
    write: false,
  });
  const contents = `export const ${name} = ${packText(outputFiles[0]?.text ?? "")};`;
  const plugin: Plugin = { name, setup: (builder) => builder.onLoad({ filter }, () => ({ contents })) };
  return { plugin, metafile };
}

const composeConverter = await carriedProgram(
  "packages/node/src/sources/git/compose/converter-main.ts",
  /compose\/converter-program\.ts$/,
  "converterProgram",
);
const hashThread = await carriedProgram(
  "packages/node/src/agent/delivery/ingress/hashes/thread-main.ts",
  /hashes\/thread-program\.ts$/,
  "threadProgram",
);

const metafiles = [
  await bundle(["aether", "client"], "packages/cli", {
    splitting: true,
    chunkNames: "parts/[name]-[hash]",
    plugins: [commonChunk, mcpEffect, requireBuiltins, embedPage(/console\/bundle\.ts$/, consolePage)],
  }),
  await bundle(["aetherd"], "packages/node", {
    ...resident,
    plugins: [
      requireBuiltins,
      composeConverter.plugin,
      hashThread.plugin,
      packedUndici,
      embedApiDocument,
      embedPage(/dashboard-page\/bundle\.ts$/, page),
    ],
  }),
  await bundle(["daemon/aetherd-agent"], "packages/node", {
    ...resident,
    plugins: [requireBuiltins, hashThread.plugin, packedUndici],
  }),
  await bundle(["installer/aether-installer"], "packages/node", { plugins: [requireBuiltins] }),
  composeConverter.metafile!,
  hashThread.metafile!,
  page.metafile!,
  consolePage.metafile!,
];
// It is shipped in an image of its own, with its own notices.
const kubernetes = await bundle(["aether-kubernetes"], "packages/kubernetes", {
  splitting: true,
  chunkNames: "parts/[name]-[hash]",
});
for (const daemon of daemons) replaceOld(copyOf(daemon), readFileSync(at(`packages/node/dist/${daemon}.js`)));
replaceOld(at("packages/cli/dist/client.d.ts"), Buffer.from(clientDeclarations()));
replaceOld(at("packages/cli/LICENSE"), readFileSync(at("LICENSE")));
const intro =
  "Aether is under the Apache License 2.0 (see LICENSE). It is delivered with parts of these packages, under their own licences:";
replaceOld(at("packages/cli/THIRD-PARTY-NOTICES"), Buffer.from(thirdPartyNotices(intro, bundledPackages(metafiles).map(at))));
replaceOld(
  at("packages/kubernetes/dist/THIRD-PARTY-NOTICES"),
  Buffer.from(thirdPartyNotices(intro, bundledPackages([kubernetes]).map(at))),
);
replaceOld(at("packages/kubernetes/chart/crds/aether.yaml"), Buffer.from(definitionsYaml()));
// Hints name pages of the manual.
rmSync(at("packages/cli/docs"), { recursive: true, force: true });
cpSync(at("docs"), at("packages/cli/docs"), { recursive: true });
replaceOld(at("packages/cli/CONTENTS"), Buffer.from(listContents(at("packages/cli"), packageFiles)));

removeOld(buildFolder, sourceMaps);
const inputs = new Set(metafiles.flatMap((metafile) => Object.keys(metafile.inputs)));
// The embedded programs are read by a plugin, so esbuild does not list them.
const programs = globSync("packages/*/{src,page}/**/*.{sh,bash,zsh,pl,lua,program.ts}", { cwd: root }).filter(
  (file) => !file.includes("/testing/"),
);
const record: BuildRecord = {
  commit,
  startedAtMs,
  // Some inputs are modules that a plugin has made.
  sources: [...inputs, ...programs].filter((input) => input.startsWith("packages/") && existsSync(at(input))),
  daemonSha256: hash("sha256", readFileSync(copyOf("aetherd"))),
};
replaceOld(buildRecordPath, Buffer.from(JSON.stringify(record)));
