/** The files that the Debian package and the RPM share. */
import { execFileSync } from "node:child_process";
import { chmodSync, copyFileSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { agentUnitText } from "../packages/cli/src/base/bundle/agent-unit.ts";
import { systemFolder } from "../packages/node/src/agent/folder.ts";
import { moduleFiles } from "../packages/node/src/cluster/upgrade/modules.ts";
import { agentNodeOptions, daemonNodeOptions } from "../packages/node/src/base/process/node-options.ts";
import { daemonPage, commandPage } from "./man.ts";
import { thirdPartyNotices } from "./notices.ts";
import { installFor, nodeOf, type Arch } from "./platform.ts";

export interface PackageOptions {
  readonly root: string;
  readonly arch: Arch;
  readonly version: string;
  /** Seconds since 1970: no file is younger. */
  readonly date: number;
  readonly compression: "none" | "gzip" | "xz";
  readonly folder: string;
}

const home = "usr/lib/aether";
export const docs = "usr/share/doc/aether";

/** `zshFolder` is where the distribution's zsh looks for completions. */
export function putSharedFiles(o: PackageOptions, tree: string, zshFolder: string): void {
  const platform = installFor(o.root, o.arch);
  process.umask(0o022);
  mkdirSync(tree, { recursive: true });
  chmodSync(tree, 0o755);
  putProgram(o, tree, platform);
  putShell(o, tree, zshFolder);
  putTexts(o, tree, platform);
}

export function readSummary(root: string): string {
  const { description } = JSON.parse(readFileSync(join(root, "packages/cli/package.json"), "utf8")) as {
    readonly description: string;
  };
  return description.split(":")[0]?.replace(/^A /, "") ?? "";
}

export const descriptionLines = [
  "aether makes and runs clusters, on this computer or in a cloud; aetherd is the",
  "daemon of a node. What is asked for, decided and done is an event in one",
  "replicated log, which can be followed, proved, replayed and restored.",
  "",
  "The package brings the Node.js that it runs on.",
];

export function put(tree: string, name: string, text: string | Buffer, mode = 0o644): void {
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
function putProgram(o: PackageOptions, tree: string, platform: string): void {
  const command = join(o.root, "packages/cli");
  for (const name of ["dist", "nix", "templates", "package.json"])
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
function putShell(o: PackageOptions, tree: string, zshFolder: string): void {
  const report = (...words: readonly string[]): string =>
    execFileSync(process.execPath, [join(o.root, "packages/cli/dist", words[0] ?? ""), ...words.slice(1)], { encoding: "utf8" });
  const completion = (shell: string): string => report("aether.js", "completion", shell);
  put(tree, "usr/share/bash-completion/completions/aether", completion("bash"));
  put(tree, `usr/share/zsh/${zshFolder}/_aether`, completion("zsh"));
  put(tree, "usr/share/fish/vendor_completions.d/aether.fish", completion("fish"));
  put(tree, "usr/share/man/man1/aether.1.gz", compress(commandPage(o.version)));
  put(tree, "usr/share/man/man8/aetherd.8.gz", compress(daemonPage(o.version, report("aetherd.js", "--help"))));
  put(tree, "usr/lib/systemd/system/aetherd.service", readFileSync(join(import.meta.dirname, "aetherd.service")));
  const agent = [`/${home}/bin/node`, ...agentNodeOptions, `/${home}/dist/aetherd.js`, "agent"] as const;
  put(tree, "usr/lib/systemd/system/aether-agent.service", agentUnitText(agent, systemFolder));
}

export const compress = (text: string | Buffer): Buffer => gzipSync(text, { level: 9 });

function putTexts(o: PackageOptions, tree: string, platform: string): void {
  cpSync(join(o.root, "docs"), join(tree, docs, "docs"), { recursive: true });
  put(tree, `${docs}/changelog.gz`, compress(readFileSync(join(o.root, "CHANGELOG.md"))));
  const modules = moduleFiles(platform, { platform: "linux", arch: o.arch })
    .filter(({ name }) => /node_modules\/(?:@[^/]+\/)?[^/]+\/package\.json$/.test(name))
    .map(({ from }) => dirname(from));
  const more = thirdPartyNotices("This package has these as well, as their authors publish them:", [
    ...new Set([...modules, dirname(dirname(nodeOf(platform, o.arch)))]),
  ]);
  put(tree, `${docs}/THIRD-PARTY-NOTICES`, `${readFileSync(join(o.root, "packages/cli/THIRD-PARTY-NOTICES"), "utf8")}\n${more}`);
}
