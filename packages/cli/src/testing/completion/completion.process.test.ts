import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { builtCommand } from "../built-command.ts";

describe("completion in bash", () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-complete-"));
  const home = join(folder, "home");
  const env = { PATH: `${folder}:${dirname(process.execPath)}:${process.env["PATH"]}`, AETHER_HOME: home };
  beforeAll(() => {
    writeFileSync(join(folder, "aether-run.sh"), `#!/bin/sh\nexec "${process.execPath}" "${builtCommand}" "$@"\n`, {
      mode: 0o755,
    });
    symlinkSync("aether-run.sh", join(folder, "aether"));
    mkdirSync(home);
    const fields = 'cluster = "x"\ncluster_id = "0"\nendpoints = []\nca = "c"\ncertificate = "d"\nkey = "e"\n';
    writeFileSync(join(home, "config.toml"), `current = "prod"\n[contexts.prod]\n${fields}[contexts.staging]\n${fields}`);
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  /** What a TAB after this line offers. */
  const tab = (line: string): readonly string[] => {
    const words = line.split(" ");
    const script = [
      `source <(aether completion bash)`,
      `COMP_WORDS=(${words.map((word) => JSON.stringify(word)).join(" ")}); COMP_CWORD=${words.length - 1}`,
      `_aether; printf '%s\\n' "\${COMPREPLY[@]}"`,
    ].join("\n");
    const run = spawnSync("bash", ["--norc", "--noprofile", "-c", script], { env, encoding: "utf8" });
    expect(run).toMatchObject({ status: 0, stderr: "" });
    return run.stdout.split("\n").filter(Boolean);
  };

  it("knows the commands at every level, and none that is for scripts", () => {
    expect(tab("aether ")).toEqual(expect.arrayContaining(["cluster", "node", "setting", "events", "version"]));
    expect(tab("aether ")).not.toContain("__complete");
    expect(tab("aether ")).not.toContain("settings");
    expect(tab("aether volume backup ")).toEqual(["create", "list", "show", "verify"]);
    expect(tab("aether dashboard session ")).toEqual(["list", "revoke"]);
    expect(tab("aether cluster st")).toEqual(["status", "start", "stop"]);
    expect(tab("aether agent token ")).toEqual(["create", "list", "revoke"]);
    expect(tab("aether -o json cluster b")).toEqual(["bootstrap"]);
    expect([tab("aether fence c"), tab("aether fence list --w")]).toEqual([["confirm", "cancel"], ["--watch"]]);
  });

  it("knows the flags of a command, and the words that a flag takes", () => {
    expect(tab("aether events --fo")).toEqual(["--follow", "--for"]);
    expect(tab("aether node list --role ")).toEqual(["all", "member", "agent"]);
    expect(tab("aether operator add ann --role v")).toEqual(["viewer"]);
    expect(tab("aether cluster status -o j")).toEqual(["json"]);
  });

  it("knows the nouns of the registry", () => {
    expect(tab("aether cluster history restor")).toEqual(["restoration/", "restoration-part/"]);
    expect(tab("aether events --for no")).toEqual([
      "node/",
      "node-reboot/",
      "node-facts/",
      "node-pin/",
      "node-role/",
      "node-system/",
    ]);
  });

  it("asks for names that only files and clusters know", () => {
    expect(tab("aether context use st")).toEqual(["staging"]);
    expect(tab("aether context use ")).toEqual(["prod", "staging"]);
    expect(tab("aether cluster status --context p")).toEqual(["prod"]);
    expect(tab(`aether run ${home}/con`)).toEqual([join(home, "config.toml")]);
    expect(tab("aether deploy prom")).toEqual(["promote"]);
  });

  it("does the same in zsh, where it is installed", () => {
    const script = [
      "autoload -U compinit && compinit -D -u",
      "source <(aether completion zsh)",
      // As zsh's own emulation of bash calls it.
      `tab() { emulate -L sh; setopt kshglob noshglob braceexpand; COMP_WORDS=(aether context use $1); COMP_CWORD=3; _aether_words; }`,
      `for typed in st --c; do tab $typed; print -l -- "\${COMPREPLY[@]}"; done`,
    ].join("\n");
    const run = spawnSync("zsh", ["-f", "-c", script], { env, encoding: "utf8" });
    if (run.error !== undefined) return console.warn("skipped: zsh is not installed");
    expect(run).toMatchObject({ status: 0, stderr: "" });
    // What does not begin with the word is left out by zsh itself.
    expect(run.stdout.split("\n")).toEqual(expect.arrayContaining(["prod", "staging", "--context"]));
  });

  it.each(["bash", "zsh"])("is a script that %s can parse, where it is installed", (shell) => {
    const script = spawnSync(process.execPath, [builtCommand, "completion", shell], { env, encoding: "utf8" }).stdout;
    expect(script).toContain("cluster");
    const parsed = spawnSync(shell, ["-n"], { input: script, encoding: "utf8" });
    if (parsed.error !== undefined) return console.warn(`skipped: ${shell} is not installed`);
    expect(parsed).toMatchObject({ status: 0, stderr: "" });
  });

  it("gives fish every command with its words", () => {
    const script = spawnSync(process.execPath, [builtCommand, "completion", "fish"], { env, encoding: "utf8" }).stdout;
    expect(script).toContain("-a bootstrap -d 'Create a cluster from a cluster file'");
    expect(script).toContain("-a '(aether __complete node -- (commandline -ct) 2>/dev/null)'");
    const file = join(folder, "aether.fish");
    writeFileSync(file, script);
    const parsed = spawnSync("fish", ["--no-execute", file], { encoding: "utf8" });
    if (parsed.error === undefined) expect(parsed).toMatchObject({ status: 0, stderr: "" });
  });
});
