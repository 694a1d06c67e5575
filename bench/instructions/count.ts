/** Counts the instructions of the scenarios in one build. The method is in docs/internals/testing/performance.md. */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { embedPrograms } from "@aether/node/internal/base/build/embed-programs";
import { build } from "esbuild";

export const releasedBundle = join(import.meta.dirname, "../../fixtures/releases/counted-modules.cjs.zst");

const nodeFlags = [
  "--predictable",
  "--hash-seed=1",
  "--random-seed=1",
  // A compilation or a collection would be charged to whichever scenario happens to run then.
  "--jitless",
  "--min-semi-space-size=512",
  "--max-semi-space-size=512",
  "--initial-old-space-size=1024",
];

/** By scenario. `modules` is a bundle of modules.ts. */
export async function countInstructions(modules: Uint8Array): Promise<ReadonlyMap<string, number>> {
  const folder = mkdtempSync(join(tmpdir(), "aether-instructions-"));
  try {
    writeFileSync(join(folder, "modules.cjs"), modules);
    writeFileSync(join(folder, "counted.cjs"), await bundleFile("counted.ts"));
    const valgrindFlags = ["--tool=callgrind", "--dump-before=uv_os_getpriority", "--callgrind-out-file=counts", "--vgdb=no"];
    const command = [process.execPath, ...nodeFlags, "counted.cjs", join(folder, "modules.cjs")];
    const options = { cwd: folder, env: { PATH: process.env["PATH"] } };
    const { stdout } = await promisify(execFile)("valgrind", [...valgrindFlags, ...command], options);
    const scenarios = stdout.trim().split("\n");
    // The files with odd numbers hold the work between two scenarios.
    return new Map(scenarios.map((scenario, position) => [scenario, readTotal(join(folder, `counts.${2 * position + 2}`))]));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Bundles a file of this folder with the packages of `checkout`. */
export async function bundleFile(name: string, checkout = import.meta.dirname): Promise<Uint8Array> {
  const { outputFiles } = await build({
    stdin: { contents: readFileSync(join(import.meta.dirname, name)), loader: "ts", resolveDir: checkout },
    bundle: true,
    platform: "node",
    format: "cjs",
    minifyWhitespace: true,
    banner: { js: '"use strict";' },
    external: ["msgpackr-extract"],
    define: { "import.meta.url": "module.filename" },
    plugins: [embedPrograms],
    write: false,
  });
  return outputFiles[0]!.contents;
}

const readTotal = (file: string): number => Number(/^totals: (\d+)/m.exec(readFileSync(file, "utf8"))?.[1]);
