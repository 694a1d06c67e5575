/** The list of what a package holds, in the form that `sha256sum --check` reads. */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/** What the npm package holds of packages/cli, beside the list itself. */
export const packageFiles = [
  "package.json",
  "README.md",
  "LICENSE",
  "THIRD-PARTY-NOTICES",
  "bin",
  "dist",
  "docs",
  "nix",
  "templates",
];

/** `names`: files and folders in `folder`; those that are not there are left out. One line a file, sorted by name. */
export function listContents(folder: string, names: readonly string[]): string {
  const files = names.filter((name) => existsSync(join(folder, name))).flatMap((name) => filesBelow(folder, name));
  const lines = files.toSorted().map((name) => {
    const digest = createHash("sha256")
      .update(readFileSync(join(folder, name)))
      .digest("hex");
    return `${digest}  ${name}\n`;
  });
  return lines.join("");
}

function filesBelow(folder: string, name: string): readonly string[] {
  if (statSync(join(folder, name)).isFile()) return [name];
  const below = readdirSync(join(folder, name), { recursive: true, withFileTypes: true });
  return below.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name).slice(folder.length + 1));
}
