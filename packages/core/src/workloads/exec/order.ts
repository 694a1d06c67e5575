/** What the agent is told for a request, and what the log says of it. Copies need only a POSIX shell, tar, mkdir, mv and rm in the workload. */
import { fillingNames } from "../spec/storage.ts";
import type { AccessOpened } from "./events.ts";
import type { AccessRequest, BackupRequest, ConsoleRequest, ForwardRequest, StreamOrder } from "./routes.ts";

/** Writes the path $1 as a tar archive: a folder as "./" and what is below it, a file as one entry. Exit code 3: not found. */
const download = `set -e
if [ -d "$1" ]; then cd "$1"; exec tar -cf - .; fi
[ -f "$1" ] || { printf '%s is no file or folder\\n' "$1" >&2; exit 3; }
cd "\${1%/*}/"
if tar --no-unquote --version >/dev/null 2>&1; then exec tar --no-unquote -chf - "./\${1##*/}"; fi
exec tar -chf - "./\${1##*/}"`;

/** Unpacks on the target's file system, and renames only when the last entry has come: tar accepts an archive that is cut between entries. */
const upload = `set -e
put() (
  if [ -L "$2" ]; then rm -f "$2"; fi
  if [ ! -d "$2" ]; then mv -f "$1" "$2"; exit; fi
  if [ -L "$1" ] || [ ! -d "$1" ]; then printf '%s is a folder\\n' "$2" >&2; exit 1; fi
  from=$1 into=$2
  set --
  for f in "$from"/* "$from"/.[!.]* "$from"/..?*; do
    [ -e "$f" ] || [ -L "$f" ] || continue
    if [ -d "$into/\${f##*/}" ]; then put "$f" "$into/\${f##*/}"; else set -- "$@" "$f"; fi
    if [ $# = 100 ]; then mv -f "$@" "$into"; set --; fi
  done
  [ $# = 0 ] || mv -f "$@" "$into"
)
to=$1
if [ -d "$to" ]; then to=$to/$2; fi
if [ -d "$to" ]; then to=$to/.; fi
[ -d "\${to%/*}/" ] || { printf 'there is no folder %s\\n' "\${to%/*}" >&2; exit 3; }
draft=\${to%/*}/.aether-cp-$3
mkdir -m 700 "$draft"
trap 'rm -rf "$draft"' EXIT
trap 'exit 1' HUP PIPE TERM
(cd "$draft" && tar -xof -)
[ -e "$draft/complete" ]
put "$draft/item" "$to"`;

/**
 * Replaces a volume's content by the archive's folder "item", in the steps of docs/internals/storage/volume-filling.md. $1 is "true" if
 * the volume may have data. Exit code 4: it has data. The archive is two, since only the sender knows that the first is complete.
 */
const replaceVolume = `set -e
top() { find . -mindepth 1 -maxdepth 1 ! -name ${fillingNames.draft} ! -name ${fillingNames.replacing} ! -name ${fillingNames.manifest} "$@"; }
if [ "$1" != true ] && [ -n "$(top -print -quit)" ]; then echo 'the volume has data' >&2; exit 4; fi
rm -rf ${fillingNames.draft}
mkdir -m 700 ${fillingNames.draft} ${fillingNames.draft}/old
trap 'rm -rf ${fillingNames.draft}' EXIT
trap 'exit 1' HUP PIPE TERM
tar -xpif - --numeric-owner -C ${fillingNames.draft}
[ -e ${fillingNames.draft}/complete ] || { echo 'the archive is incomplete' >&2; exit 1; }
rm -rf ${fillingNames.draft}/item/${fillingNames.manifest}
sync -f .
mkdir -p ${fillingNames.replacing}
sync .
top -exec mv -t ${fillingNames.draft}/old {} +
if [ "$(id -u)" = 0 ]; then chown --reference=${fillingNames.draft}/item .; fi
chmod --reference=${fillingNames.draft}/item .
find ${fillingNames.draft}/item -mindepth 1 -maxdepth 1 -exec mv -t . {} +
sync -f .
rmdir ${fillingNames.replacing}
sync .`;

export function toStreamOrder(request: AccessRequest, session: string): Extract<StreamOrder, { t: "exec" }> {
  if (request.t === "exec") return request;
  const { placement } = request;
  // With "./" in front, no program takes the path for an option.
  const path = /^\.?\//.test(request.path) ? request.path : `./${request.path}`;
  if (request.t === "download") return { t: "exec", placement, command: ["sh", "-c", download, "sh", path] };
  if (request.wholeVolume !== undefined && request.atRest === true)
    return {
      t: "exec",
      placement,
      command: ["sh", "-c", replaceVolume, "sh", `${request.wholeVolume.replaces}`],
      graceMs: 60_000,
    };
  return { t: "exec", placement, command: ["sh", "-c", upload, "sh", path, request.name, session], graceMs: 5_000 };
}

export function toAccessRecord(
  request: AccessRequest | ConsoleRequest | BackupRequest | ForwardRequest,
): Pick<typeof AccessOpened.Type, "kind" | "target"> {
  if (request.t === "backup") return { kind: "download", target: `a backup, ${request.action}: /${request.path}` };
  if (request.t === "console") return { kind: request.t, target: "" };
  if (request.t === "forward") return { kind: request.t, target: request.port };
  if (request.t !== "exec") return { kind: request.t, target: request.path || "." };
  const [target = ""] = request.command;
  return { kind: target === "" || request.terminal !== undefined ? "shell" : "exec", target };
}
