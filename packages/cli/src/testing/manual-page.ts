/**
 * The commands that a page of the manual shows in its shell blocks. A test takes its commands from here, so that a changed page changes
 * the test. scripts/manual/commands.test.ts finds these calls in the sources, so their arguments must be plain strings.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { readPage, type PageCommand } from "./page.ts";

export const docsFolder = join(import.meta.dirname, "../../../../docs");

interface Listing {
  readonly language: string;
  /** Without the indentation of a list. */
  readonly text: string;
  /** Of its opening fence, from 1. */
  readonly line: number;
}

export class ManualPage {
  readonly path: string;
  readonly text: string;
  /** The commands of each shell block. */
  readonly blocks: readonly (readonly PageCommand[])[];
  readonly #listings: readonly Listing[];

  /** `path` begins below docs/. */
  constructor(path: string, adapt = (text: string): string => text) {
    this.path = path;
    this.text = adapt(readFileSync(join(docsFolder, path), "utf8"));
    this.#listings = readListings(this.text);
    this.blocks = this.#listings.map(readCommands).filter((commands) => commands.length > 0);
  }

  /** The command that is exactly this, or else the first that begins so. */
  command(beginning: string): PageCommand {
    const commands = this.blocks.flat();
    const found = commands.find(({ text }) => text === beginning) ?? commands.find(({ text }) => text.startsWith(beginning));
    return found ?? assert.fail(`${this.path} has no command that begins with: ${beginning}`);
  }

  /** All commands of that command's block. */
  block(beginning: string): readonly PageCommand[] {
    const command = this.command(beginning);
    return this.blocks.find((commands) => commands.includes(command)) ?? [];
  }

  /** That block as one script. */
  script(beginning: string): string {
    return this.block(beginning)
      .map(({ text }) => text)
      .join("\n");
  }

  /** The first listing in this language that begins so, such as a file that the page shows. */
  listing(language: string, beginning = ""): string {
    const found = this.#listings.find((each) => each.language === language && each.text.startsWith(beginning));
    return found?.text ?? assert.fail(`${this.path} shows no ${language} that begins with: ${beginning}`);
  }
}

function readListings(page: string): readonly Listing[] {
  return [...page.matchAll(/^( *)```(\w*)\n([^]*?)^\1```$/gm)].map(
    ({ 1: indent = "", 2: language = "", 3: body = "", index }) => ({
      language,
      text: body.replaceAll(new RegExp(`^${indent}`, "gm"), ""),
      line: page.slice(0, index).split("\n").length,
    }),
  );
}

function readCommands({ language, text, line }: Listing): readonly PageCommand[] {
  if (language === "console") return readPage(`${"\n".repeat(line - 1)}\`\`\`console\n${text}\`\`\``);
  if (!["sh", "bash", "shell"].includes(language)) return [];
  // A command goes on after a line that ends with a backslash or with &&.
  return [...text.matchAll(/^[^#\n](?:.*(?:\\|&&)\n)*.*/gm)].map(({ 0: command, index }) => ({
    line: line + text.slice(0, index).split("\n").length,
    text: command.replace(/ +# .*$/, ""),
    exitCode: 0,
    prints: null,
  }));
}
