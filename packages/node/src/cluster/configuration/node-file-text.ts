/** A member's `node.json` with other settings. What it says of identity, addresses and keys stays to the letter. */
import { readFile } from "node:fs/promises";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import { writePrivateFile } from "@aether/system/internal/durable-file";

/** A file that a person may have written, in whatever encoding it was saved. Rejects with the system's error, or the name of the encoding. */
export async function readText(path: string): Promise<string> {
  const decoded = decodeText(await readFile(path));
  if ("text" in decoded) return decoded.text;
  throw new Error(`${decoded.fault.message}; ${decoded.fault.remedy}`);
}

/** Replaces these parts of the file, whole or not at all; not touched when they are the same. */
export async function rewriteNodeFile(path: string, parts: Partial<typeof NodeFile.Encoded>): Promise<void> {
  const text = await readText(path);
  const file = JSON.parse(text) as Record<string, unknown>;
  const next = `${JSON.stringify({ ...file, ...parts }, null, 2)}\n`;
  if (next !== text) await writePrivateFile(path, next);
}
