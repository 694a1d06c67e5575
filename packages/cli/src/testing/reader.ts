/** An operator who types the commands of the manual into bash, and holds what they print against the page. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect } from "vitest";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { startProgram, type Program } from "@aether/system/internal/start-program";
import { compileCache } from "./built-command.ts";
import type { Operator } from "./operator.ts";
import { Bindings, type PageCommand } from "./page.ts";
import { listPrinted } from "./page-shell.ts";

/** What a page says, and what stands for it in the test. They hold in a command and in what it prints. */
export type Placeholders = Readonly<Record<string, string>>;

export class Reader {
  /** Where commands run. */
  folder: string;
  readonly #operator: Operator;

  constructor(operator: Operator) {
    this.#operator = operator;
    this.folder = operator.folder;
  }

  /** Resolves with all that the command has printed. Where it would ask on a terminal, the reader answers yes. */
  async type(command: PageCommand, placeholders: Placeholders = {}): Promise<string> {
    const line = fillIn(command.text, placeholders);
    let ended = await this.#start(line).ended;
    if (/^hint: (?:look with --dry-run, then )?add --yes/m.test(ended.err)) ended = await this.#start(`${line} --yes`).ended;
    const report = `$ ${line}\n${ended.out}${ended.err}`;
    expect(ended.code, report).toBe(command.exitCode);
    if (command.prints !== null) {
      const promised = command.prints.map((each) => fillIn(each, placeholders));
      const findMissing = (printed: readonly string[]) => new Bindings("").firstMissing(promised, printed);
      // A page may leave out the progress on stderr, or show some of it.
      const withProgress = `${ended.err}${ended.out}`.trimEnd().split("\n");
      if (findMissing(withProgress) !== null) expect.soft(findMissing(listPrinted(ended.out, ended.err)), report).toBeNull();
    }
    return ended.out + ended.err;
  }

  /** Resolves with what each command has printed. */
  async typeAll(commands: readonly PageCommand[], placeholders: Placeholders = {}): Promise<readonly string[]> {
    const printed: string[] = [];
    for (const command of commands) printed.push(await this.type(command, placeholders));
    return printed;
  }

  /** For a command that never ends by itself: resolves with its output once that matches, and presses Ctrl-C. */
  async watch(command: PageCommand, pattern: RegExp): Promise<string> {
    const shell = this.#start(command.text);
    const printed = await shell.prints(pattern);
    if (printed === null) return expect.unreachable(`${command.text} has ended: ${(await shell.ended).err}`);
    process.kill(-(shell.child.pid ?? expect.unreachable()), "SIGINT");
    await shell.ended;
    return printed;
  }

  /** A script of the test's own, which sets a scene or checks an outcome. Resolves with its standard output. */
  async run(script: string, exitCode = 0): Promise<string> {
    const { code, out, err } = await this.#start(script).ended;
    expect(code, `$ ${script}\n${out}${err}`).toBe(exitCode);
    return out.trim();
  }

  write(name: string, text: string): void {
    const path = join(this.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  read(name: string): string {
    return readFileSync(join(this.folder, name), "utf8");
  }

  edit(name: string, before: string, after: string): void {
    const text = this.read(name);
    expect(text).toContain(before);
    this.write(
      name,
      text.replace(before, () => after),
    );
  }

  #start(script: string): Program {
    const { node, command, folder, home, env } = this.#operator;
    const own = { PATH: process.env["PATH"] ?? "", HOME: folder, AETHER_HOME: home, TMPDIR: tmpdir() };
    const setUp = `set -e -o pipefail; cd ${quoted(this.folder)}; aether() { ${quoted(node)} ${quoted(command)} "$@"; }`;
    const shell = startProgram("bash", ["-c", `${setUp}\n${script}`], { ...own, NODE_COMPILE_CACHE: compileCache, ...env });
    shell.child.stdin.end();
    return shell;
  }
}

/** With more at the end of its line, such as a flag that the page offers or what the reader types into the command. */
export const extend = (command: PageCommand, rest: string): PageCommand => ({ ...command, text: `${command.text} ${rest}` });

/** In one pass, so that no replacement is replaced again. */
export function fillIn(text: string, placeholders: Placeholders): string {
  const names = Object.keys(placeholders).map((name) => RegExp.escape(name));
  return names.length === 0 ? text : text.replaceAll(new RegExp(names.join("|"), "g"), (name) => placeholders[name] ?? name);
}
