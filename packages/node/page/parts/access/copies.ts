/** Lists, fetches and sends the files of an instance, by the streams that `aether exec` and `aether workload cp` use. */
import type { AccessRequest } from "@aether/core/internal/workloads/exec/routes";
import { refusal } from "../../data/api.ts";
import { listScript, packFile, parseListing, unpackFile, type Listing } from "../../text/files.ts";
import { sizeText } from "../../text/words.ts";
import { InstanceStream } from "./instance-stream.ts";

/** With `atRest`, `placement` is the name of an instance that does not run. */
export interface Target {
  readonly workload: string;
  readonly placement: string;
  readonly atRest?: true;
}

export interface Watch {
  readonly signal: AbortSignal;
  readonly onBytes?: (bytes: number) => void;
}

/** A download is held by the browser until it is whole. */
const copyBytesMax = 2 ** 30;
const listBytesMax = 2 ** 20;
const pieceBytes = 256 * 1024;

const tooLarge = (max: number) =>
  refusal({ reason: "too_large", message: `the page takes at most ${sizeText(max)}`, hint: "aether workload cp --help" });

export async function listFolder({ workload, placement }: Target, path: string, watch: Watch): Promise<Listing> {
  const request = { t: "exec", placement, command: ["sh", "-c", listScript, "sh", path] } as const;
  return parseListing(await (await exchange(workload, request, new Blob(), listBytesMax, watch)).text());
}

/** A folder is saved as a tar archive. */
export async function download({ workload, ...where }: Target, path: string, watch: Watch): Promise<void> {
  const archive = await exchange(workload, { t: "download", ...where, path }, new Blob(), copyBytesMax, watch);
  const file = await unpackFile(archive);
  const name = path.split("/").findLast((part) => /[^.]/.test(part)) ?? workload;
  // Without this type a browser might show the file as a page of the dashboard's origin.
  const href = URL.createObjectURL(new Blob([file ?? archive], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: file === null ? `${name}.tar` : name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

export async function upload({ workload, ...where }: Target, folder: string, file: File, watch: Watch): Promise<void> {
  if (file.size > copyBytesMax) throw tooLarge(copyBytesMax);
  await exchange(
    workload,
    { t: "upload", ...where, path: folder, name: file.name },
    packFile(file, file.lastModified),
    listBytesMax,
    watch,
  );
}

/** Resolves with the output of a command that has succeeded. */
async function exchange(
  workload: string,
  request: AccessRequest,
  input: Blob,
  bytesMax: number,
  { signal, onBytes }: Watch,
): Promise<Blob> {
  const output: Blob[] = [];
  let bytes = 0;
  let errors = "";
  const stream = new InstanceStream(workload, request, (piece, channel) => {
    if (channel === 2) errors = (errors + new TextDecoder().decode(piece)).slice(0, 500);
    else if ((bytes += piece.length) > bytesMax) stream.close();
    else output.push(new Blob([piece]));
    if (channel === 1) onBytes?.(bytes);
  });
  signal.addEventListener("abort", () => stream.close());
  const send = async (): Promise<void> => {
    for (let at = 0; at < input.size && !stream.isOver; at += pieceBytes) {
      await stream.write(new Uint8Array(await input.slice(at, at + pieceBytes).arrayBuffer()));
      onBytes?.(at);
    }
    stream.endInput();
  };
  const unreadable = (): never => {
    throw refusal({ reason: "invalid", message: "the browser cannot read that file", hint: "" });
  };
  try {
    const code = await Promise.race([stream.exited, send().then(() => stream.exited, unreadable)]);
    if (code !== 0)
      throw refusal({
        reason: "conflict",
        message: errors.replace(/^sh: (line )?\d+: (cd: )?/, "").trim() || `it ended with exit code ${code}`,
        hint: "",
      });
    if (bytes <= bytesMax) return new Blob(output);
  } catch (error) {
    if (bytes <= bytesMax) throw error;
  } finally {
    stream.close();
  }
  throw tooLarge(bytesMax);
}
