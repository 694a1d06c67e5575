/** Files that the person has opened in the page. */
import { decodeText, plainLines } from "@aether/core/internal/kernel/text/decode-text";
import { failure } from "./api.ts";

/** By their paths from the folder of the workload file or blueprint. */
export type LocalFiles = ReadonlyMap<string, File>;

/** Browsers refuse a file that has changed since it was chosen. */
export async function readBytes(blob: Blob, name: string): Promise<Uint8Array<ArrayBuffer>> {
  const bytes = await blob.arrayBuffer().catch(() => {
    throw failure(`cannot read ${name}`, "if it has changed since you chose it, choose it again");
  });
  return new Uint8Array(bytes);
}

export async function readText(file: File): Promise<string> {
  if (file.size > 2 ** 18) throw failure(`${file.name} is larger than 256 KiB`, "apply it in a terminal: aether apply FILE");
  const decoded = decodeText(await readBytes(file, file.name));
  if ("text" in decoded) return plainLines(decoded.text);
  const { line, message, remedy } = decoded.fault;
  throw failure(`${file.name}:${line}: ${message}`, remedy);
}

/** The file at a path as it is written, or the files of that folder by their paths within it. Nothing above the opened folder is known. */
export function findLocal(
  files: LocalFiles,
  written: string,
): { readonly path: string; readonly found: File | LocalFiles | undefined } {
  const parts: string[] = [];
  for (const part of written.split("/")) {
    if (part === ".." && parts.length > 0 && parts.at(-1) !== "..") parts.pop();
    else if (part !== "." && part !== "") parts.push(part);
  }
  const path = parts.join("/");
  if (written.startsWith("/")) return { path, found: undefined };
  const prefix = path && `${path}/`;
  const below = [...files].flatMap(([name, file]) =>
    name.startsWith(prefix) ? [[name.slice(prefix.length), file] as const] : [],
  );
  return { path, found: files.get(path) ?? (below.length > 0 ? new Map(below) : undefined) };
}
