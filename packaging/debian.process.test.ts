/** The Debian package of this computer's architecture; `packaging/try-in-clean-root` installs it into a Debian of its own. */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { finalExitCodes } from "../packages/node/src/base/process/exit-codes.ts";
import { parseUnit } from "../packages/node/src/testing/unit-file.ts";
import { makeDebianPackage } from "./debian.ts";
import type { Arch } from "./platform.ts";

const root = resolve(import.meta.dirname, "..");
const folder = mkdtempSync(join(tmpdir(), "aether-debian-"));
const tree = join(folder, "tree");
const hasDpkg = spawnSync("dpkg-deb", ["--version"]).status === 0;
const isLinux = process.platform === "linux" && ["x64", "arm64"].includes(process.arch);

const make = (name: string): string => {
  const out = join(folder, name);
  mkdirSync(out);
  const options = { root, arch: process.arch as Arch, version: "1.2.3", date: 1_700_000_000, compression: "none" } as const;
  return makeDebianPackage({ ...options, folder: out });
};
const sha256 = (file: string): string => createHash("sha256").update(readFileSync(file)).digest("hex");
const run = (command: string, ...words: readonly string[]) => spawnSync(command, words, { cwd: tree, encoding: "utf8" });

describe.skipIf(!hasDpkg || !isLinux)("the Debian package (skipped without dpkg-deb)", () => {
  let file = "";
  beforeAll(() => {
    file = make("first");
    expect(spawnSync("dpkg-deb", ["--extract", file, tree]).status).toBe(0);
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it("has the commands, which run on the node that it brings", () => {
    const command = readFileSync(join(tree, "usr/bin/aether"), "utf8");
    const [node = "", option = "", program = ""] = /exec (\S+) (\S+) (\S+) /.exec(command)?.slice(1) ?? [];
    const version = run(join(tree, node), option, join(tree, program), "version");
    expect(version).toMatchObject({ status: 0, stderr: "" });
    const daemon = run(join(tree, node), join(tree, program.replace("aether.js", "aetherd.js")), "--config", "/nowhere");
    expect(daemon.stderr).toContain("/nowhere cannot be read");
  });

  it("has what belongs to a command of Debian", () => {
    for (const name of [
      "usr/share/bash-completion/completions/aether",
      "usr/share/zsh/vendor-completions/_aether",
      "usr/share/fish/vendor_completions.d/aether.fish",
      "usr/share/man/man1/aether.1.gz",
      "usr/share/man/man8/aetherd.8.gz",
      "usr/lib/aether/nix/default.nix",
      "usr/lib/aether/templates/hello/blueprint.toml",
      "usr/share/doc/aether/copyright",
      "usr/share/doc/aether/docs/reference/cluster-toml.md",
      "usr/share/doc/aether/changelog.Debian.gz",
    ]) {
      expect(readFileSync(join(tree, name)).length, name).toBeGreaterThan(100);
    }
    const notices = readFileSync(join(tree, "usr/share/doc/aether/THIRD-PARTY-NOTICES"), "utf8");
    for (const name of ["effect", "undici", "classic-level", `node-linux-${process.arch}`])
      expect(notices).toContain(`\n${name} `);
    expect(notices).toContain("The LevelDB Authors");
    expect(run("sha256sum", "--check", "--quiet", "usr/share/doc/aether/CONTENTS")).toMatchObject({ status: 0, stderr: "" });
  });

  it("has a service that is started again after every end but those that a person must look at", () => {
    const unit = parseUnit(readFileSync(join(tree, "usr/lib/systemd/system/aetherd.service"), "utf8"));
    expect(unit.command).toEqual(["/usr/bin/aetherd", "--config", "/var/lib/aether/node.json"]);
    expect(unit.restart.onFailure).toBe(true);
    expect([...unit.restart.notOn]).toEqual(finalExitCodes);
  });

  it("has a service for an agent, which joins by a file of variables", () => {
    const text = readFileSync(join(tree, "usr/lib/systemd/system/aether-agent.service"), "utf8");
    const { command, restart } = parseUnit(text);
    const [node = "", ...words] = command.map((word) => (word.startsWith("/") ? join(tree, word) : word));
    expect(run(node, ...words, "--help").stdout).toContain("AETHER_JOIN");
    expect([...restart.notOn]).toEqual([2, 72, 74]);
    expect(text).toContain("\nEnvironmentFile=-/etc/aether/agent.env\n");
  });

  it("keeps needrestart from its units", () => {
    expect(readFileSync(join(tree, "etc/needrestart/conf.d/aether.conf"), "utf8")).toContain("{qr(^aether)} = 0;");
    expect(run("dpkg-deb", "--info", file, "conffiles").stdout).toBe("/etc/needrestart/conf.d/aether.conf\n");
  });

  it("is the same, byte for byte, when it is made again", () => {
    expect(sha256(make("second"))).toBe(sha256(file));
  });
});
