/** Which packages a file may import: those that the nearest package.json declares. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** Null outside any package. */
export function findManifest(folder) {
  const path = join(folder, "package.json");
  if (!existsSync(path)) return dirname(folder) === folder ? null : findManifest(dirname(folder));
  const { dependencies, devDependencies, optionalDependencies, workspaces } = JSON.parse(readFileSync(path, "utf8"));
  const declared = { ...dependencies, ...devDependencies, ...optionalDependencies };
  // The root declares our own packages as its workspaces.
  return { path, declares: (name) => name in declared || (workspaces !== undefined && name.startsWith("@aether/")) };
}

/** Undefined for a file, and for a module of Node. */
export const packageNameOf = (specifier) => /^(?:@[\w.-]+\/)?\w[\w.-]*(?=\/|$)/.exec(specifier)?.[0];
