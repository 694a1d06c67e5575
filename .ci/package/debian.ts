/** The Debian package: a tree of files, and dpkg-deb to pack it. The same bytes for the same commit, on any computer with the same dpkg. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import {
  chmodSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { agentUnitText } from "../../packages/cli/src/base/bundle/agent-unit.ts";
import { needrestartException } from "../../packages/core/src/kernel/needrestart.ts";
import { systemFolder } from "../../packages/node/src/agent/folder.ts";
import { moduleFiles } from "../../packages/node/src/cluster/upgrade/modules.ts";
import { agentNodeOptions, daemonNodeOptions } from "../../packages/node/src/base/process/node-options.ts";
import { listContents } from "./contents.ts";
import { daemonPage, commandPage } from "./man.ts";
import { thirdPartyNotices } from "./notices.ts";
import { installFor, nodeOf, type Arch } from "./platform.ts";

export interface DebianOptions {
  readonly root: string;
  readonly arch: Arch;
  readonly version: string;
  /** Seconds since 1970: no file is younger. */
  readonly date: number;
  /** Options of dpkg-deb: `-Zxz`, or `-Znone` where the package is only tried. */
  readonly compression: readonly string[];
  readonly folder: string;
}

const architectures: Readonly<Record<Arch, string>> = { x64: "amd64", arm64: "arm64" };
const home = "usr/lib/aether";
const docs = "usr/share/doc/aether";
const maintainer = `${process.env["DEBFULLNAME"] ?? "The authors of Aether"} <${process.env["DEBEMAIL"] ?? "aether@localhost"}>`;

/** Resolves with the package's path. */
export function makeDebianPackage(o: DebianOptions): string {
  const file = join(o.folder, `aether_${o.version}-1_${architectures[o.arch]}.deb`);
  const tree = mkdtempSync(join(tmpdir(), "aether-deb-"));
  const platform = installFor(o.root, o.arch);
  try {
    process.umask(0o022);
    chmodSync(tree, 0o755);
    putProgram(o, tree, platform.folder);
    putShell(o, tree);
    putTexts(o, tree, platform.folder);
    putControl(o, tree);
    const env = { ...process.env, SOURCE_DATE_EPOCH: String(o.date) };
    execFileSync("dpkg-deb", ["--root-owner-group", ...o.compression, "--build", tree, file], {
      env,
      stdio: ["ignore", "ignore", "inherit"],
    });
    return file;
  } finally {
    rmSync(tree, { recursive: true, force: true });
    if (platform.remove) rmSync(platform.folder, { recursive: true, force: true });
  }
}

function put(tree: string, name: string, text: string | Buffer, mode = 0o644): void {
  mkdirSync(dirname(join(tree, name)), { recursive: true });
  writeFileSync(join(tree, name), text);
  chmodSync(join(tree, name), mode);
}

function copy(from: string, to: string, mode = 0o644): void {
  mkdirSync(dirname(to), { recursive: true });
  copyFileSync(from, to);
  chmodSync(to, mode);
}

/** What npm installs, with the node and the modules of that computer. */
function putProgram(o: DebianOptions, tree: string, platform: string): void {
  const command = join(o.root, "packages/cli");
  for (const name of ["dist", "templates", "package.json"])
    cpSync(join(command, name), join(tree, home, name), { recursive: true });
  // /usr/bin starts them, with this package's node: they need no first line that looks for one.
  for (const name of readdirSync(join(command, "bin"))) {
    put(tree, `${home}/bin/${name}`, readFileSync(join(command, "bin", name), "utf8").replace(/^#!.*\n/, ""));
  }
  copy(nodeOf(platform, o.arch), join(tree, home, "bin/node"), 0o755);
  for (const { name, from } of moduleFiles(platform, { platform: "linux", arch: o.arch })) copy(from, join(tree, home, name));
  const start = (name: string, options: readonly string[]): string =>
    `#!/bin/sh\nexec ${[`/${home}/bin/node`, ...options, `/${home}/bin/${name}.js`].join(" ")} "$@"\n`;
  // As in bin/aether.js: a short command then ends before its first collection.
  put(tree, "usr/bin/aether", start("aether", ["--min-semi-space-size=8"]), 0o755);
  put(tree, "usr/bin/aetherd", start("aetherd", daemonNodeOptions), 0o755);
}

/** Completions and manual pages, as the command of this very version makes them, and the service. */
function putShell(o: DebianOptions, tree: string): void {
  const report = (...words: readonly string[]): string =>
    execFileSync(process.execPath, [join(o.root, "packages/cli/dist", words[0] ?? ""), ...words.slice(1)], { encoding: "utf8" });
  const completion = (shell: string): string => report("aether.js", "completion", shell);
  put(tree, "usr/share/bash-completion/completions/aether", completion("bash"));
  put(tree, "usr/share/zsh/vendor-completions/_aether", completion("zsh"));
  put(tree, "usr/share/fish/vendor_completions.d/aether.fish", completion("fish"));
  put(tree, "usr/share/man/man1/aether.1.gz", compress(commandPage(o.version)));
  put(tree, "usr/share/man/man8/aetherd.8.gz", compress(daemonPage(o.version, report("aetherd.js", "--help"))));
  put(tree, "usr/lib/systemd/system/aetherd.service", template("aetherd.service"));
  const agent = [`/${home}/bin/node`, ...agentNodeOptions, `/${home}/dist/aetherd.js`, "agent"] as const;
  put(tree, "usr/lib/systemd/system/aether-agent.service", agentUnitText(agent, systemFolder));
  put(tree, needrestartException.path, needrestartException.text);
}

const compress = (text: string | Buffer): Buffer => gzipSync(text, { level: 9 });
const template = (name: string): string => readFileSync(join(import.meta.dirname, "debian", name), "utf8");

function putTexts(o: DebianOptions, tree: string, platform: string): void {
  cpSync(join(o.root, "docs"), join(tree, docs, "docs"), { recursive: true });
  put(tree, `${docs}/copyright`, template("copyright"));
  put(tree, `${docs}/changelog.gz`, compress(readFileSync(join(o.root, "CHANGELOG.md"))));
  const date = new Date(o.date * 1_000).toUTCString().replace("GMT", "+0000");
  const entry = [
    `aether (${o.version}-1) unstable; urgency=medium\n`,
    `  * Version ${o.version}; changelog.gz says what is new.\n`,
    ` -- ${maintainer}  ${date}\n`,
  ].join("\n");
  put(tree, `${docs}/changelog.Debian.gz`, compress(entry));
  const modules = moduleFiles(platform, { platform: "linux", arch: o.arch })
    .filter(({ name }) => /node_modules\/(?:@[^/]+\/)?[^/]+\/package\.json$/.test(name))
    .map(({ from }) => dirname(from));
  const more = thirdPartyNotices("This package has these as well, as their authors publish them:", [
    ...new Set([...modules, dirname(dirname(nodeOf(platform, o.arch)))]),
  ]);
  put(tree, `${docs}/THIRD-PARTY-NOTICES`, `${readFileSync(join(o.root, "packages/cli/THIRD-PARTY-NOTICES"), "utf8")}\n${more}`);
  put(tree, "usr/share/lintian/overrides/aether", template("lintian-overrides"));
  put(tree, `${docs}/CONTENTS`, listContents(tree, ["usr"]));
}

function putControl(o: DebianOptions, tree: string): void {
  const { description } = JSON.parse(readFileSync(join(o.root, "packages/cli/package.json"), "utf8")) as {
    readonly description: string;
  };
  const names = readdirSync(tree, { recursive: true }).map((name) => join(tree, String(name)));
  const kibibytes = names.reduce((sum, name) => sum + (statSync(name).isFile() ? Math.ceil(statSync(name).size / 1024) : 1), 0);
  const control = [
    "Package: aether",
    `Version: ${o.version}-1`,
    `Architecture: ${architectures[o.arch]}`,
    `Maintainer: ${maintainer}`,
    `Installed-Size: ${kibibytes}`,
    // What the node binary and the modules are linked with.
    "Depends: adduser, libc6 (>= 2.28), libgcc-s1, libstdc++6 (>= 7)",
    "Recommends: ca-certificates, conntrack, git, iproute2, nftables, openssh-client, wireguard-tools",
    "Suggests: wireguard-go",
    "Section: admin",
    "Priority: optional",
    `Description: ${description.split(":")[0]?.replace(/^A /, "")}`,
    " aether makes and runs clusters, on this computer or in a cloud; aetherd is the",
    " daemon of a node. What is asked for, decided and done is an event in one",
    " replicated log, which can be followed, proved, replayed and restored.",
    " .",
    " The package brings the Node.js that it runs on.",
    "",
  ].join("\n");
  put(tree, "DEBIAN/control", control);
  put(tree, "DEBIAN/conffiles", `${needrestartException.path}\n`);
  const files = names.filter((name) => statSync(name).isFile()).toSorted();
  put(tree, "DEBIAN/md5sums", files.map((name) => `${md5(name)}  ${name.slice(tree.length + 1)}\n`).join(""));
  for (const script of ["postinst", "prerm", "postrm"]) put(tree, `DEBIAN/${script}`, template(script), 0o755);
}

const md5 = (file: string): string => hash("md5", readFileSync(file), "hex");
