/** The Debian package: a tree of files, and dpkg-deb to pack it. The same bytes for the same commit, on any computer with the same dpkg. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { needrestartException } from "../packages/core/src/kernel/needrestart.ts";
import { listContents } from "./contents.ts";
import type { Arch } from "./platform.ts";
import { compress, descriptionLines, docs, put, putSharedFiles, readSummary, type PackageOptions } from "./tree.ts";

const architectures: Readonly<Record<Arch, string>> = { x64: "amd64", arm64: "arm64" };
const compressionFlags = { none: ["-Znone"], gzip: ["-Zgzip", "-z6"], xz: ["-Zxz"] };
const maintainer = `${process.env["DEBFULLNAME"] ?? "The authors of Aether"} <${process.env["DEBEMAIL"] ?? "aether@localhost"}>`;

/** Resolves with the package's path. */
export function makeDebianPackage(o: PackageOptions): string {
  const file = join(o.folder, `aether_${o.version}-1_${architectures[o.arch]}.deb`);
  const tree = mkdtempSync(join(tmpdir(), "aether-deb-"));
  try {
    putSharedFiles(o, tree, "vendor-completions");
    putDebianFiles(o, tree);
    putControl(o, tree);
    const env = { ...process.env, SOURCE_DATE_EPOCH: String(o.date) };
    execFileSync("dpkg-deb", ["--root-owner-group", ...compressionFlags[o.compression], "--build", tree, file], {
      env,
      stdio: ["ignore", "ignore", "inherit"],
    });
    return file;
  } finally {
    rmSync(tree, { recursive: true, force: true });
  }
}

const template = (name: string): string => readFileSync(join(import.meta.dirname, "debian", name), "utf8");

function putDebianFiles(o: PackageOptions, tree: string): void {
  put(tree, needrestartException.path, needrestartException.text);
  put(tree, `${docs}/copyright`, template("copyright"));
  const date = new Date(o.date * 1_000).toUTCString().replace("GMT", "+0000");
  const entry = [
    `aether (${o.version}-1) unstable; urgency=medium\n`,
    `  * Version ${o.version}; changelog.gz says what is new.\n`,
    ` -- ${maintainer}  ${date}\n`,
  ].join("\n");
  put(tree, `${docs}/changelog.Debian.gz`, compress(entry));
  put(tree, "usr/share/lintian/overrides/aether", template("lintian-overrides"));
  put(tree, `${docs}/CONTENTS`, listContents(tree, ["usr"]));
}

function putControl(o: PackageOptions, tree: string): void {
  const names = readdirSync(tree, { recursive: true }).map((name) => join(tree, String(name)));
  const kibibytes = names.reduce((sum, name) => sum + (statSync(name).isFile() ? Math.ceil(statSync(name).size / 1024) : 1), 0);
  const control = [
    "Package: aether",
    `Version: ${o.version}-1`,
    `Architecture: ${architectures[o.arch]}`,
    `Maintainer: ${maintainer}`,
    `Installed-Size: ${kibibytes}`,
    // What the node binary and the modules are linked with.
    "Depends: adduser, libatomic1, libc6 (>= 2.28), libgcc-s1, libstdc++6 (>= 7)",
    "Recommends: ca-certificates, conntrack, git, iproute2, nftables, openssh-client, wireguard-tools",
    "Suggests: wireguard-go",
    "Section: admin",
    "Priority: optional",
    `Description: ${readSummary(o.root)}`,
    ...descriptionLines.map((line) => ` ${line || "."}`),
    "",
  ].join("\n");
  put(tree, "DEBIAN/control", control);
  put(tree, "DEBIAN/conffiles", `${needrestartException.path}\n`);
  const files = names.filter((name) => statSync(name).isFile()).toSorted();
  put(tree, "DEBIAN/md5sums", files.map((name) => `${md5(name)}  ${name.slice(tree.length + 1)}\n`).join(""));
  for (const script of ["postinst", "prerm", "postrm"]) put(tree, `DEBIAN/${script}`, template(script), 0o755);
}

const md5 = (file: string): string => hash("md5", readFileSync(file), "hex");
