/** Keeps needrestart from Aether's units on a host that neither the Debian package nor bootstrap has prepared. */
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { needrestartException } from "@aether/core/internal/kernel/needrestart";
import { writeDurably } from "@aether/system/internal/durable-file";

/** A file that exists stays as it is: it may be the package's, or a person has edited it. */
export async function exemptFromNeedrestart(root: string): Promise<void> {
  const file = join(root, needrestartException.path);
  if (!existsSync(join(root, "etc/needrestart")) || existsSync(file)) return;
  await mkdir(dirname(file), { recursive: true, mode: 0o755 });
  await writeDurably(file, needrestartException.text, 0o644);
}
