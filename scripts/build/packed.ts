/**
 * A daemon keeps its whole source in memory. So it carries the large parts that few daemons need compressed, and unpacks each at its first
 * use: code (daemon-parts.ts), the dashboard's page, and the programs that it starts.
 */
import { brotliCompressSync, constants } from "node:zlib";

/** An expression whose value is `text`. */
export function packText(text: string): string {
  // The highest quality would take seconds of every build.
  const packed = brotliCompressSync(text, { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } }).toString("base64");
  return `require("node:zlib").brotliDecompressSync(Buffer.from("${packed}", "base64")).toString()`;
}
