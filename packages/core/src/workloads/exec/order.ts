/** What the agent is told for a request, and what the log says of it. Copies need only a POSIX shell, tar, mkdir, mv and rm in the workload. */
import { embed } from "../../kernel/programs/embed.ts";
import { fillScript } from "../../kernel/programs/fill-script.ts";
import { programName } from "../../kernel/text/program-name.ts";
import { fillingNames } from "../spec/storage.ts";
import type { AccessOpened } from "./events.ts";
import type { AccessRequest, BackupRequest, ConsoleRequest, ForwardRequest, StreamOrder } from "./routes.ts";

const download = embed(import.meta.url, "./download.sh");

const upload = embed(import.meta.url, "./upload.sh");

const volumeFiles = embed(import.meta.url, "./volume-files.sh");

const draftNames = { draft: fillingNames.draft, replacing: fillingNames.replacing, manifest: fillingNames.manifest };
const replaceVolume = fillScript(embed(import.meta.url, "./replace-volume.sh"), draftNames);
const pullVolume = fillScript(embed(import.meta.url, "./pull-volume.sh"), draftNames);

/** The time to delete a draft. */
const draftGraceMs = 60_000;

export function toStreamOrder(request: AccessRequest, session: string): Extract<StreamOrder, { t: "exec" }> {
  if (request.t === "exec") return request;
  const { placement } = request;
  // With "./" in front, no program takes the path for an option.
  const path = /^\.?\//.test(request.path) ? request.path : `./${request.path}`;
  if (request.t === "download") return { t: "exec", placement, command: ["sh", "-c", download, "sh", path] };
  if (request.t === "files")
    return { t: "exec", placement, command: ["sh", "-c", volumeFiles, "sh", path, request.deletes ? "delete" : "list"] };
  const replaces = `${request.wholeVolume?.replaces}`;
  if (request.t === "pull") {
    const { host, port, user, file = "" } = request.source;
    const command = ["sh", "-c", pullVolume, "sh", replaces, host, `${port}`, user, file];
    return { t: "exec", placement, command, graceMs: draftGraceMs };
  }
  if (request.wholeVolume !== undefined && request.atRest === true)
    return { t: "exec", placement, command: ["sh", "-c", replaceVolume, "sh", replaces], graceMs: draftGraceMs };
  return { t: "exec", placement, command: ["sh", "-c", upload, "sh", path, request.name, session], graceMs: 5_000 };
}

export function toAccessRecord(
  request: AccessRequest | ConsoleRequest | BackupRequest | ForwardRequest,
): Pick<typeof AccessOpened.Type, "kind" | "target"> {
  if (request.t === "backup") return { kind: "download", target: `a backup, ${request.action}: /${request.path}` };
  if (request.t === "console") return { kind: request.t, target: "" };
  if (request.t === "forward") return { kind: request.t, target: request.port };
  if (request.t === "pull") return { kind: "upload", target: `., from ${request.source.host}` };
  if (request.t === "files" && request.deletes) return { kind: "upload", target: `the deletion of ${request.path}` };
  if (request.t === "files") return { kind: "download", target: `the list of ${request.path}` };
  if (request.t !== "exec") return { kind: request.t, target: request.path || "." };
  const [target = ""] = request.command;
  return { kind: target === "" || request.terminal !== undefined ? "shell" : "exec", target: programName(target) };
}
