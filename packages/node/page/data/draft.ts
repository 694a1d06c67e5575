/** A file that is being written in the page, and the member's plan of it. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Beside, FileFault, FilePlan } from "@aether/core/internal/sources/file/routes";
import { packedFolderEnding } from "@aether/core/internal/workloads/spec/archives";
import { base64Of } from "../text/bytes.ts";
import { call, failure } from "./api.ts";
import { findLocal, readBytes, type LocalFiles } from "./local-files.ts";
import type { HashedFile, Work } from "./upload.ts";

export interface Draft {
  /** Of a file that was opened or exported. */
  readonly name?: string;
  readonly text: string;
  /** The text that it began with. */
  readonly original: string;
  readonly files: LocalFiles;
  /** The name of the folder that was opened. */
  readonly folder?: string;
  readonly env: Readonly<Record<string, string>>;
  readonly stage?: string | undefined;
}

export const fileNameOf = ({ name, text }: Draft): string => name ?? `${/^name = "([\w-]+)"/m.exec(text)?.[1] ?? "new"}.toml`;

/** Of `${env:NAME}` outside comments. */
export const variablesOf = ({ text }: Draft): readonly string[] => [
  ...new Set([...text.replaceAll(/^\s*#.*/gm, "").matchAll(/(?<!\$)\$\{env:(\w+)\}/g)].map(([, name]) => name!)),
];

/** A field that is left empty is a variable that is not set. */
export const envOf = (draft: Draft): readonly (readonly [string, string])[] =>
  variablesOf(draft).flatMap((name) =>
    Object.hasOwn(draft.env, name) && draft.env[name] ? [[name, draft.env[name]] as const] : [],
  );

export interface Planned extends FilePlan {
  /** To be uploaded before the plan is applied. */
  readonly uploads: readonly HashedFile[];
}

const roundsMax = 10;
const includedBytesMax = 2 ** 17;

/** The member asks for what the file names, and is told of nothing else on this computer. */
export async function planDraft(draft: Draft, options: { check?: boolean; replace?: boolean }, work: Work): Promise<Planned> {
  const beside = new Map<string, Beside>();
  const uploads = new Map<string, HashedFile>();
  const request = {
    name: fileNameOf(draft),
    text: draft.text,
    env: Object.fromEntries(envOf(draft)),
    stage: draft.stage,
    ...options,
  };
  // The member's hint for a missing file is for somebody at a terminal.
  const withRemedy = (fault: FileFault): FileFault =>
    [...beside].some(([path, { type }]) => type === "none" && path.startsWith(".") && fault.message.endsWith(` ${path}`))
      ? { ...fault, hint: "give it to the page with Open files, or Open a folder" }
      : fault;
  for (let round = 0; round < roundsMax; round++) {
    work.signal.throwIfAborted();
    work.report({ text: "Making the plan" });
    const body = { ...request, beside: Object.fromEntries(beside) };
    const answer = await call<FilePlan>(apiPaths.files.plan, { method: "POST", body });
    if (answer.needs.length === 0) return { ...answer, faults: answer.faults.map(withRemedy), uploads: [...uploads.values()] };
    for (const { path: written, what } of answer.needs) {
      const { path, found } = findLocal(draft.files, written);
      const isFile = found instanceof File;
      let known: Beside = { ...beside.get(written), type: typeOfLocal(found) };
      if (what === "content")
        known = { ...known, content: isFile && found.size <= includedBytesMax ? base64Of(await readBytes(found, path)) : null };
      if (what === "artifact" && found !== undefined) {
        const file = uploads.get(path) ?? (await hashLocal(draft, path, found, work));
        uploads.set(path, file);
        known = { ...known, artifact: { digest: file.digest, name: file.name } };
      }
      beside.set(written, known);
    }
  }
  throw failure("the file names too many others", "apply it in a terminal: aether apply FILE");
}

/** A large image is read once, however often its plan is made. */
const hashed = new WeakMap<File, HashedFile>();

async function hashLocal({ files, folder }: Draft, path: string, found: File | LocalFiles, work: Work): Promise<HashedFile> {
  const name = path.split("/").at(-1) || (folder ?? "folder");
  const { hashFile } = await import("./upload.ts");
  if (found instanceof File) {
    hashed.set(found, hashed.get(found) ?? (await hashFile(found, name, work)));
    return hashed.get(found)!;
  }
  const { IgnoredSecret, packFolder } = await import("../text/pack.ts");
  const packed = await packFolder(found, { files, path }).catch((error: Error) => {
    const hint = error instanceof IgnoredSecret ? error.hint : "if it has changed since you opened it, open it again";
    throw failure(`cannot pack ${name}: ${error.message}`, hint);
  });
  if (packed === null) throw failure(`cannot pack ${name}: it has no files`, "check its .aetherignore");
  return hashFile(packed, name + packedFolderEnding, work);
}

function typeOfLocal(found: File | LocalFiles | undefined): "file" | "folder" | "none" {
  if (found === undefined) return "none";
  return found instanceof File ? "file" : "folder";
}
