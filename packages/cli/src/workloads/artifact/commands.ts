/** `aether artifact …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, tableAndJson } from "../../base/terminal/flags.ts";

const artifact = { name: "artifact", about: "NAME, NAME:VERSION, or at least 12 digits of its digest" };

export const artifactCommands: readonly CommandSpec[] = [
  {
    path: ["artifact", "upload"],
    summary: "Store a program, a folder or an image on the members",
    about:
      "It exists once a majority of the members have it on disk. A version never\n" +
      "changes its content. To resume an interrupted upload, run it again.\n" +
      "A folder is packed without .git, .env and what its .aetherignore names.",
    examples: [
      { line: "aether artifact upload my-service-1.2.0.jar", about: "as my-service:1.2.0" },
      { line: "aether artifact upload ./api --version 1.4", about: "a folder, as api:1.4" },
      { line: "aether artifact upload a.img --name os --version 13", about: "" },
    ],
    args: [{ name: "file", about: "the file or folder to upload", completion: "file" }],
    flags: [
      { name: "name", kind: "text", placeholder: "NAME", about: "its name (from the file's name)" },
      { name: "version", kind: "text", placeholder: "VERSION", about: "its version (from the file's name, else its digest)" },
    ],
    outputs: tableAndJson,
    load: () => import("./upload.ts"),
  },
  {
    path: ["artifact", "list"],
    summary: "Show the artifacts and their versions",
    examples: [{ line: "aether artifact list my-service", about: "the versions of one" }],
    args: [{ name: "name", about: "only artifacts of this name", optional: true }],
    flags: [],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    path: ["artifact", "show"],
    summary: "Show an artifact, who holds it and who uses it",
    examples: [{ line: "aether artifact show my-service", about: "the version uploaded last" }],
    args: [artifact],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./show.ts"),
  },
  {
    path: ["artifact", "remove"],
    summary: "Remove a version that no workload uses",
    about: "Members free its disk space within 15 minutes, unless a kept backup names it.",
    examples: [{ line: "aether artifact remove my-service:1.2.0", about: "" }],
    args: [artifact],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./delete.ts"),
  },
];
