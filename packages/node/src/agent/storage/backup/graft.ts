/** Puts one file or folder of a tree at the same path in another. The workload has chosen the links in both trees, so none is followed. */
import { runTool } from "../../workloads/runtime/tool.ts";
import { slow } from "../drivers/content.ts";
import { octal } from "./backup-files.ts";

/** `missing`: the source has no such path. `blocked`: in the target, a link or a file stands where the path has a folder. */
export type Grafted = "done" | "missing" | "blocked";

/**
 * Arguments: the source's top, the target's top, the path for printf, and "copy" or "move". The shell enters each folder of the source and
 * checks where it has arrived, because a copy at rest may still be writing there. Nothing else can write to the target. Parents that the
 * target lacks get the owner and mode that they have in the source.
 */
const script = `set -e
rest=$(printf "$3x"); rest=\${rest%x}; to=$2
cd -P -- "$1"
while :; do
  name=\${rest%%/*}; to=$to/$name
  [ -e "./$name" ] || [ -L "./$name" ] || { echo missing; exit; }
  [ "$name" != "$rest" ] || break
  rest=\${rest#*/}; expected=$PWD/$name
  [ ! -L "./$name" ] && [ -d "./$name" ] || { echo missing; exit; }
  cd -P -- "./$name"
  [ "$PWD" = "$expected" ] || { echo missing; exit; }
  if [ -L "$to" ] || { [ -e "$to" ] && [ ! -d "$to" ]; }; then echo blocked; exit; fi
  if [ ! -e "$to" ]; then
    mkdir -- "$to"
    [ "$(id -u)" != 0 ] || chown --reference=. -- "$to"
    chmod --reference=. -- "$to"
  fi
done
rm -rf -- "$to"
if [ "$4" = move ]; then mv -T -- "./$name" "$to"; else cp -a --reflink=auto -T -- "./$name" "$to"; fi
echo done`;

/** `path` is bytes in a latin1 string, without "..". What the target has at that path is deleted. */
export async function graft(from: string, to: string, path: string, how: "copy" | "move", signal: AbortSignal): Promise<Grafted> {
  const printed = await runTool("sh", ["-c", script, "sh", from, to, octal(path), how], { ...slow, signal });
  return printed.trim() as Grafted;
}
