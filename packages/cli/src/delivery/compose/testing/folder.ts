import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";

/** A folder named "shop" with these files, until the test ends. */
export function projectWith(files: Readonly<Record<string, string | Uint8Array>>): string {
  const top = realpathSync(mkdtempSync(join(tmpdir(), "aether-compose-")));
  onTestFinished(() => rmSync(top, { recursive: true }));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(top, "shop", name)), { recursive: true });
    writeFileSync(join(top, "shop", name), content);
  }
  return join(top, "shop");
}
