/** Goes through docs/handbook/production.md, with the page's own commands. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { ManualPage } from "../../testing/manual-page.ts";
import type { Operator } from "../../testing/operator.ts";
import { repositoryPassword } from "./lost-cluster.ts";

export interface OffSite {
  /** The lines of `[backup]`, which a bucket does without, and the repository of `[volume_backup]`. */
  readonly backup?: string;
  readonly repository: string;
  readonly env?: Readonly<Record<string, string>>;
}

export const recoveryFileOf = ({ folder }: Operator): string => join(folder, "production.recovery");

/** Resolves with what the last command, the drill, prints. Only the passphrase stays in the operator's environment. */
export async function followChecklist(operator: Operator, { backup = "", repository, env }: OffSite): Promise<string> {
  const page = new ManualPage("handbook/production.md");
  const lines = page.script("aether cluster apply").split("\n");
  expect(lines).toHaveLength(5);
  const keys = page.text.match(repository.startsWith("s3:") ? /^(password|\w+_key) = .*/gm : /^password = .*/gm) ?? [];
  const policy = [`repository = "${repository}"`, ...new Set(keys), 'schedule = "30 2 29 2 *"'].join("\n");
  const edited = readFileSync(operator.file, "utf8")
    .replace(/^\[backup\]$/m, (header) => `${header}\n${backup}`)
    .replace(/^\[volume_backup\]$/m, (header) => `${header}\n${policy}`);
  writeFileSync(operator.file, edited);
  operator.env["AETHER_RECOVERY_PASSPHRASE"] = "five words that nobody guesses";
  const secrets = { AETHER_SECRET_BACKUP_PASSWORD: repositoryPassword, ...env };
  let printed = "";
  for (const line of lines) {
    const words = line.replaceAll("'", "").split(" ").slice(1);
    const { code, stdout, stderr } = await operator.begin([...words, "--yes"], secrets, operator.folder).ended;
    expect.soft(code, `${line}\n${stdout}${stderr}`).toBe(0);
    expect.soft(stderr, line).not.toContain("has no backup");
    printed = stdout;
  }
  return printed;
}
