/** Signing is left to ssh-keygen, which knows passphrases, ssh-agent and hardware keys. No private key passes through this program. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposable, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { errnoOf } from "@aether/system/internal/durable-file";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { homePath } from "../../base/terminal/text-file.ts";

/** The armored signature. ssh-keygen asks for a passphrase on the terminal itself, or through SSH_ASKPASS. */
export async function signWithKey(
  key: string,
  namespace: string,
  message: string,
  shell: Pick<Shell, "env" | "err">,
): Promise<string> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "aether-sign-"));
  // As a file: with the message on its standard input, ssh-keygen would not ask on the terminal.
  const file = join(folder.path, "statement");
  await writeFile(file, message);
  const words = ["-q", "-Y", "sign", "-n", namespace, "-f", resolve(homePath(key)), file];
  const child = spawn("ssh-keygen", words, { env: shell.env, stdio: ["inherit", "ignore", "pipe"] });
  // It may say that a hardware key waits for a touch.
  child.stderr.setEncoding("utf8").on("data", (text: string) => shell.err(text));
  const [code] = (await once(child, "close").catch(notStarted)) as [number | null];
  if (code === 0) return await readFile(`${file}.sig`, "utf8");
  const hint = "name a private key, or the .pub file of a key that ssh-add -L lists; ssh-keygen must be of OpenSSH 8.2 or later";
  throw new Failure(exit.failed, `ssh-keygen did not sign with ${key}`, hint);
}

function notStarted(error: Error): never {
  const why = errnoOf(error) === "ENOENT" ? "it is not installed" : error.message;
  throw new Failure(exit.failed, `ssh-keygen cannot be started: ${why}`, "install OpenSSH's client (Debian: openssh-client)");
}
