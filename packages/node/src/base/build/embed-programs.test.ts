import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { build } from "esbuild";
import { expect, it, onTestFinished } from "vitest";
import { embedPrograms } from "./embed-programs.ts";

/** Bundles a module that embeds `path`, an expression, and runs it where no file can be read. */
async function readFromBundle(path: string, files: Readonly<Record<string, string>>): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "aether-embed-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const main = `import { embed } from "@aether/core/internal/kernel/programs/embed"; globalThis.text = embed(import.meta.url, ${path});`;
  for (const [name, text] of Object.entries({ ...files, "main.ts": main })) writeFileSync(join(folder, name), text);
  const { outputFiles } = await build({
    entryPoints: [join(folder, "main.ts")],
    plugins: [embedPrograms],
    bundle: true,
    write: false,
    logLevel: "silent",
  });
  return runInNewContext(`${outputFiles[0]!.text}; text`);
}

it("a bundle holds a script with what it includes, and without its comments", async () => {
  const files = {
    "a.sh": "#!/bin/sh\n# Why.\n## For users.\n. ./b.sh\n. /etc/os-release\n",
    "b.sh": "  # Why.\n#\n\necho $# '# $&'\n",
  };
  expect(await readFromBundle('"./a.sh"', files)).toBe("#!/bin/sh\n# For users.\necho $# '# $&'\n. /etc/os-release\n");
});

it("a program in TypeScript loses its types", async () => {
  const files = {
    "a.program.ts": "/** Why. */\nexport type Count = number;\n/** Why. */ const count: Count = 2;\n/** Why. */\ncount * 3;\n",
  };
  expect(runInNewContext(await readFromBundle('"./a.program.ts"', files))).toBe(6);
});

it("the build refuses what would fail only at run time", async () => {
  await expect(readFromBundle('"./a.program.ts"', { "a.program.ts": 'import { z } from "yaml";' })).rejects.toThrow("only types");
  await expect(readFromBundle('"./a" + ".sh"', { "a.sh": "" })).rejects.toThrow("a literal path");
});
