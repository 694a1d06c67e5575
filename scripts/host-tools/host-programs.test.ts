/** Keeps the lists of docs/reference/host-programs.md equal to the code. AETHER_WRITE_DOCS=1 rewrites them. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { root } from "../suites/tree.ts";
import { readSources } from "./host-sources.ts";

const page = join(root, "docs/reference/host-programs.md");
const heading = "## The lists\n";
const code = [...readSources("node/src/agent", "node/src/host").values()].join("\n");

const coreutils =
  `basename cat chgrp chmod chown cp cut date dd df dirname du env head id install ln ls mkdir mkfifo mknod mktemp mv nice od
  readlink realpath rm rmdir sha256sum sleep sort stat stty sync tail tee timeout touch tr truncate uname wc`.split(/\s+/);

/** What stands before a program's name in a call. The first word for restic is a command of restic. */
const takesProgram = String.raw`(?<!\.)\b(?:runTool|runToEnd|runToEndSync|spawn|execFile|tool|host\.run)\(`;
const takesWords = String.raw`(?<!(?:[rR]estic\)?|this|\s)\.)\b(?:run|runChecked|runProgram)\((?:\w+, )?\[`;
const starter = String.raw`(?:${takesProgram}|${takesWords})\s*"(?:/[\w/]+/)?`;
const programs = new Set([...code.matchAll(new RegExp(String.raw`${starter}([a-z][\w-]*)"`, "g"))].map(([, name = ""]) => name));

/** The words after the name, in calls and in shell scripts. */
function listUses(name: string): readonly string[] {
  const inCall = new RegExp(String.raw`${starter}${name}",\s*\[?([^\])]*)`, "g");
  const inScript = new RegExp(
    String.raw`(?:^|[;|&{(!'"\x60]|exec|then|else|do) *${name} +((?:[-$"'+<]|\w+=)[^;|&()'\n\x60]*)`,
    "gm",
  );
  return [...code.matchAll(inCall), ...code.matchAll(inScript)].map(([, words = ""]) => words);
}

function renderLists(): string {
  const rows = coreutils.flatMap((name) => {
    const uses = listUses(name);
    const options = new Set(uses.join(" ").match(/(?<![\w='-])(?:--?[a-zA-Z][\w-]*|(?:conv|iflag|oflag|status)=[\w,]+)/g));
    const cell = [...options].toSorted().map((option) => `\`${option}\``);
    return uses.length === 0 ? [] : [`| \`${name}\` | ${cell.join(" ")} |`];
  });
  const others = [...programs].filter((name) => !coreutils.includes(name)).toSorted();
  const names = others.map((name) => `\`${name}\``).join(", ");
  return ["| of the coreutils | options |", "|---|---|", ...rows, "", `Other programs: ${names}.`, ""].join("\n");
}

it("the manual lists the programs that an agent runs, and the options of the coreutils", () => {
  const [prose = ""] = readFileSync(page, "utf8").split(heading);
  const wanted = `${prose}${heading}${renderLists()}`;
  if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(page, wanted);
  expect(readFileSync(page, "utf8"), "try what is new with the Rust coreutils, then set AETHER_WRITE_DOCS=1").toBe(wanted);
});
