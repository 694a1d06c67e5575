/** Goes into aetherd.js, and runs a part that packed-parts.ts has put there. */
import { createRequire } from "node:module";
import { compileFunction } from "node:vm";
import { brotliDecompressSync } from "node:zlib";

/** Returns the part's exports. The part finds native modules, and its own file, where aetherd.js does. */
export function unpackPart(name: string, base64: string): unknown {
  const source = brotliDecompressSync(Buffer.from(base64, "base64")).toString("latin1");
  const run = compileFunction(source, ["module", "exports", "require", "importMeta"], { filename: `${import.meta.url}#${name}` });
  const module = { exports: {} };
  run(module, module.exports, createRequire(import.meta.url), import.meta);
  return module.exports;
}
