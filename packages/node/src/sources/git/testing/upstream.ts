/** A repository that a test commits to, with the real `git`, `ssh-keygen` and `sops`. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";

const env = { ...process.env, GIT_CONFIG_GLOBAL: "/dev/null", GIT_CONFIG_NOSYSTEM: "1", SOPS_DISABLE_VERSION_CHECK: "1" };

export const hasSops = spawnSync("sops", ["--version"], { env }).status === 0;

export function encryptWithSops(
  text: string,
  recipient: string,
  folder: string,
  type = "yaml",
  ...flags: readonly string[]
): string {
  const file = join(folder, `plain.${type}`);
  writeFileSync(file, text);
  return execFileSync("sops", ["encrypt", "--age", recipient, ...flags, file], { env, encoding: "utf8" });
}

export class Upstream {
  readonly folder: string;
  readonly url: string;

  constructor(folder: string, ...flags: readonly string[]) {
    this.folder = folder;
    this.url = pathToFileURL(folder).href;
    mkdirSync(folder, { recursive: true });
    this.git("init", "-q", "-b", "main", ...flags);
  }

  git(...words: readonly string[]): string {
    const who = ["-c", "user.name=Ada Ünïcode", "-c", "user.email=ada@example.org", "-c", "gpg.format=ssh"];
    return execFileSync("git", [...who, ...words], { cwd: this.folder, env, encoding: "utf8", stdio: "pipe" }).trim();
  }

  /** Null removes a file. Gives the commit's id. */
  commit(subject: string, files: Readonly<Record<string, string | Buffer | null>> = {}, ...flags: readonly string[]): string {
    for (const [name, content] of Object.entries(files)) {
      const path = join(this.folder, name);
      mkdirSync(dirname(path), { recursive: true });
      if (content === null) rmSync(path, { recursive: true });
      else writeFileSync(path, content);
    }
    this.git("add", "-A");
    this.git("commit", "-q", "--allow-empty", "-m", subject, ...flags);
    return this.git("rev-parse", "HEAD");
  }
}
