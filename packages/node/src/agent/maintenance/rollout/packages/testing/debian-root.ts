/** A folder that apt and dpkg take for a host's disk, and a repository of tiny packages. Nothing here touches this computer's packages. */
import { execFileSync, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

export const hasApt = spawnSync("sh", ["-c", "command -v apt-get && command -v dpkg-deb"]).status === 0;

export interface TinyPackage {
  readonly name: string;
  readonly version: string;
  /** More lines of its control file. */
  readonly control?: readonly string[];
  /** Shell scripts. They run outside the root, whose path is $DPKG_ROOT. */
  readonly preinst?: string;
  readonly postinst?: string;
}

function write(file: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o755 });
  writeFileSync(file, text, { mode });
}

/** Each package has /usr/share/NAME/version, and the configuration file /etc/NAME.conf. */
export function buildRepository(folder: string, packages: readonly TinyPackage[]): void {
  const entries = packages.map(({ name, version, control = [], ...scripts }) => {
    const tree = join(folder, "tree");
    const file = `${name}_${version}.deb`;
    const fields = [
      `Package: ${name}`,
      `Version: ${version}`,
      "Architecture: all",
      "Maintainer: Test <t@example.org>",
      ...control,
    ];
    write(join(tree, "DEBIAN/control"), [...fields, "Description: tiny\n"].join("\n"));
    write(join(tree, "DEBIAN/conffiles"), `/etc/${name}.conf\n`);
    write(join(tree, `etc/${name}.conf`), version);
    write(join(tree, `usr/share/${name}/version`), version);
    for (const [script, text] of Object.entries(scripts)) write(join(tree, "DEBIAN", script), `#!/bin/sh\n${text}\n`, 0o755);
    execFileSync("dpkg-deb", ["--root-owner-group", "-Znone", "--build", tree, join(folder, file)]);
    rmSync(tree, { recursive: true });
    const bytes = readFileSync(join(folder, file));
    return [
      ...fields,
      `Filename: ./${file}`,
      `Size: ${bytes.length}`,
      `SHA256: ${hash("sha256", bytes)}`,
      "Description: tiny\n",
    ].join("\n");
  });
  // Like a real index it ends with an empty line.
  write(join(folder, "Packages"), `${entries.join("\n")}\n`);
}

export class DebianRoot {
  readonly path: string;

  /** With "copy:" apt downloads, as from a server. */
  constructor(path: string, repository: string) {
    this.path = path;
    const folders = ["etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/dpkg/updates", "var/lib/dpkg/info", "var/lib/apt"];
    for (const folder of [...folders, "var/log/apt", "run"]) mkdirSync(join(path, folder), { recursive: true });
    this.write("var/lib/dpkg/status", "");
    this.write("etc/apt/sources.list", `deb [trusted=yes] copy:${repository} ./\n`);
  }

  write = (file: string, text = ""): void => write(join(this.path, file), text);
  read = (file: string): string | null =>
    existsSync(join(this.path, file)) ? readFileSync(join(this.path, file), "utf8") : null;
  versionOf = (name: string): string | null => this.read(`usr/share/${name}/version`);

  get dpkgOptions(): readonly string[] {
    return [
      `--root=${this.path}`,
      `--log=${this.path}/dpkg.log`,
      "--force-script-chrootless",
      "--force-not-root",
      "--force-bad-path",
    ];
  }

  /** As the host's administrator. */
  dpkg(words: readonly string[], input = ""): string {
    return execFileSync("dpkg", [...this.dpkgOptions, ...words], { encoding: "utf8", input, stdio: "pipe" });
  }

  get holds(): readonly string[] {
    return this.dpkg(["--get-selections"]).match(/^\S+(?=\s+hold$)/gm) ?? [];
  }
}
