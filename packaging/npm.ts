/** The npm package: packages/cli as it is built, with a manifest that offers only what is shipped. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { listContents, packageFiles } from "./contents.ts";

/** The checkout's manifest also exports the sources, and npm cannot leave exports out when it packs: so a copy is packed. */
export function packNpmPackage(root: string, out: string): void {
  const copy = mkdtempSync(join(tmpdir(), "aether-npm-"));
  try {
    for (const name of packageFiles) cpSync(join(root, "packages/cli", name), join(copy, name), { recursive: true });
    const {
      scripts: _scripts,
      devDependencies: _bundled,
      exports,
      ...manifest
    } = JSON.parse(readFileSync(join(copy, "package.json"), "utf8"));
    const shipped = { ...manifest, exports: { "./client": exports["./client"], "./package.json": "./package.json" } };
    writeFileSync(join(copy, "package.json"), `${JSON.stringify(shipped, null, 2)}\n`);
    writeFileSync(join(copy, "CONTENTS"), listContents(copy, packageFiles));
    execFileSync("npm", ["pack", "--pack-destination", out, "--loglevel=error"], {
      cwd: copy,
      stdio: ["ignore", "ignore", "inherit"],
    });
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
