/** Reads a secret from where the command line points. It is never on the line itself, where other users and the shell's history see it. */
import { ciphertextRefusal } from "@aether/core/internal/workloads/secret/ciphertext";
import { secretBytesMax } from "@aether/core/internal/workloads/secret/names";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { whileAsking } from "../../base/terminal/questions.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { homePath, readBytes } from "../../base/terminal/text-file.ts";

export async function readValue(call: Invocation, shell: Shell): Promise<Buffer> {
  const [source = "", ...more] = call.texts("source");
  if (more.length > 0 || !/^(?:-|@.+)$/s.test(source))
    throw usage("a secret is not taken from the command line, where others can see it", "write - for standard input, or @FILE");
  const file = { what: "the value in", bytesMax: secretBytesMax, hint: "name a file of at most 64 KiB" };
  const path = source === "-" ? source : homePath(source.slice(1));
  const bytes = path === "-" && shell.inIsTerminal ? await readUnseen(shell) : await readBytes(path, file);
  // It may be a password that begins with @.
  if (bytes === null) throw usage("there is no such file as the one after @", "write - for standard input, or @FILE");
  if (/^(?:\r?\n)?$/.test(Buffer.from(bytes).toString("latin1")))
    throw usage("the value is empty", "check the command or the file that was to give it");
  const refusal = ciphertextRefusal(bytes);
  if (refusal !== null) throw usage(refusal.message, refusal.hint);
  return Buffer.from(bytes);
}

/** Without echo. Enter ends one line; several that were pasted at once end with Ctrl-D. */
export const readUnseen = (
  shell: Shell,
  prompt = "type the value, then Enter; after several pasted lines, Ctrl-D. It is not shown: ",
): Promise<Buffer> => whileAsking(readKeys(shell, prompt));

async function readKeys(shell: Shell, prompt: string): Promise<Buffer> {
  const { stdin } = process;
  stdin.setRawMode(true).setEncoding("utf8");
  shell.err(prompt);
  const characters: string[] = [];
  try {
    for await (const chunk of stdin.iterator({ destroyOnReturn: false }) as AsyncIterable<string>) {
      for (const character of chunk.replaceAll(/\r\n?/g, "\n")) {
        if (character === "\u0003") throw new Failure(exit.interrupted, "interrupted: nothing was changed", "");
        if (character === "\u0004") return Buffer.from(characters.join(""));
        if (character === "\u007F" || character === "\b") characters.pop();
        else if (character === "\u0015") characters.length = 0;
        else characters.push(character);
      }
      if (characters.length > 0 && characters.indexOf("\n") === characters.length - 1)
        return Buffer.from(characters.slice(0, -1).join(""));
    }
    throw new Failure(exit.interrupted, "the terminal has closed: nothing was changed", "");
  } finally {
    stdin.setRawMode(false).pause();
    shell.err("\n");
  }
}
