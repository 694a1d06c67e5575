/** Small packages, built with the real dpkg-deb, as the files of a component `debs`. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export interface TestDeb {
  readonly name: string;
  readonly version: string;
  /** Further lines of its control file. */
  readonly fields?: readonly string[];
  readonly postinst?: string;
}

/** Each package has the program /usr/bin/NAME, which prints its version. */
export function makeRepository(debs: readonly TestDeb[]): Record<string, Buffer | string> {
  const folder = mkdtempSync(join(tmpdir(), "aether-debs-"));
  try {
    const built = debs.map((deb) => buildDeb(join(folder, deb.name), deb));
    const files = Object.fromEntries(built.map(({ file, bytes }) => [file, bytes]));
    return { ...files, Packages: built.map(({ stanza }) => stanza).join("\n") };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function buildDeb(tree: string, { name, version, fields = [], postinst }: TestDeb) {
  const lines = [`Package: ${name}`, `Version: ${version}`, "Architecture: all", "Maintainer: A <a@example.org>", ...fields];
  const control = `${[...lines, "Description: for a test"].join("\n")}\n`;
  const program = `#!/bin/sh\necho ${version}\n`;
  for (const inner of ["DEBIAN", "usr/bin"]) mkdirSync(join(tree, inner), { recursive: true, mode: 0o755 });
  writeFileSync(join(tree, "DEBIAN/control"), control);
  writeFileSync(join(tree, "usr/bin", name), program, { mode: 0o755 });
  if (postinst !== undefined) writeFileSync(join(tree, "DEBIAN/postinst"), `#!/bin/sh\n${postinst}\n`, { mode: 0o755 });
  execFileSync("dpkg-deb", ["--root-owner-group", "-Zgzip", "--build", tree, `${tree}.deb`], { stdio: "pipe" });
  const file = `${name}.deb`;
  const bytes = readFileSync(`${tree}.deb`);
  return { file, bytes, stanza: `${control}Filename: ${file}\nSize: ${bytes.length}\nSHA256: ${hash("sha256", bytes)}\n` };
}
