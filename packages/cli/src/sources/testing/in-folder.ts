import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseCommandLine } from "../../base/terminal/parse.ts";
import { processShell, type Shell } from "../../base/terminal/shell.ts";
import { commands, groups } from "../../commands.ts";

export type FolderFiles = Readonly<Record<string, string | Uint8Array>>;

const terminal = processShell(true);

/** Runs a command without a cluster. DIR stands for a folder with these files. Resolves with what it prints. */
export async function aetherInFolder(line: string, files: FolderFiles, shell: Partial<Shell> = {}): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "aether-files-"));
  try {
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
    const words = line.split(" ").map((word) => word.replace("DIR", folder));
    const parsed = parseCommandLine(words, commands, groups);
    if (parsed.kind !== "run") throw new Error(`${line} asks for help`);
    let printed = "";
    const print = (text: string): void => void (printed += text);
    const { run } = await parsed.call.command.load();
    await run(parsed.call, { ...terminal, ...shell, home: join(folder, "home"), env: { HOME: folder }, out: print, err: print });
    return printed.replaceAll(folder, "DIR");
  } finally {
    rmSync(folder, { recursive: true });
  }
}
