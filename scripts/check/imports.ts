/** Which files of the checkout import which. Types and `import()` count. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../suites/tree.ts";

/** For each file, the files that name it. */
export type Importers = ReadonlyMap<string, readonly string[]>;

export const isCode = (file: string): boolean => /\.(tsx?|m?js)$/.test(file) && !file.startsWith("fixtures/");
/** A program in another language, which a module embeds. */
export const isScript = (file: string): boolean => /^packages\/.*\.(sh|bash|zsh|pl|lua)$/.test(file);

/** The paths that a file imports, and those that it runs or reads beside itself. */
export function listImports(file: string): readonly string[] {
  const text = readFileSync(join(root, file), "utf8");
  if (isScript(file)) return (text.match(/(?<=^ *\. )\.\S+\.sh$/gm) ?? []).map((included) => join(dirname(file), included));
  const specifiers = [...text.matchAll(/(?:from|import)\s*\(?\s*["']([^"']+)["']/g)].map((match) => match[1] ?? "");
  const beside = [
    ...text.matchAll(/(?:import\.meta\.(?:dirname|url),|new URL\()\s*["'`]([^"'`]+\.(?:ts|sh|bash|zsh|pl|lua))["'`]/g),
  ];
  return [...specifiers, ...beside.map((match) => `./${match[1] ?? ""}`)].flatMap((specifier) => {
    const ours = /^@aether\/([a-z-]+)\/internal\/(.+)$/.exec(specifier);
    if (ours !== null) return [`packages/${ours[1]}/src/${ours[2]}.ts`];
    return specifier.startsWith(".") ? [join(dirname(file), specifier)] : [];
  });
}

export function readImporters(files: readonly string[]): Importers {
  const importers = new Map<string, string[]>();
  for (const file of files.filter((one) => isCode(one) || isScript(one))) {
    for (const target of listImports(file)) {
      if (!importers.has(target)) importers.set(target, []);
      importers.get(target)?.push(file);
    }
  }
  return importers;
}

/** The files, and all that import them directly or through others. Nearer ones come first. */
export function listDependents(files: readonly string[], importers: Importers): readonly string[] {
  const found = new Set(files);
  for (const file of found) for (const importer of importers.get(file) ?? []) found.add(importer);
  return [...found];
}
