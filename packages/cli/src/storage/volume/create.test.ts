import { expect, it } from "vitest";
import { parseCommandLine } from "../../base/terminal/parse.ts";
import { processShell } from "../../base/terminal/shell.ts";
import { run } from "./create.ts";
import { standaloneVolumeCommands } from "./standalone-commands.ts";

it.each([
  ["", "--size takes a size of at least 1MiB"],
  [" --size lots", "--size takes a size of at least 1MiB"],
  [" --size 1GiB --snapshot db.0.data@before", "--snapshot takes a snapshot of a standalone volume"],
  [" --size 1GiB --driver lvm-thin", "--driver takes one of folder, zfs, lvm, shared, nfs, qcow2"],
])("`volume create data%s` names the flag that is wrong", (flags, message) => {
  const parsed = parseCommandLine(`volume create data${flags}`.split(" "), standaloneVolumeCommands, []);
  if (parsed.kind !== "run") throw new Error("it asks for help");
  expect(() => run(parsed.call, processShell(true))).toThrow(message);
});
