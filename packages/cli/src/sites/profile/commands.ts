import type { CommandSpec, Group } from "../../base/terminal/command.ts";
import { file, tableAndJson, text, yes } from "../../base/terminal/flags.ts";

const profileFile = { name: "file", about: "the profile, in TOML", completion: "file" };

export const profileGroups: readonly Group[] = [
  { path: ["site", "profile"], summary: "Sign and adopt the file that says what a site is, and what may be done there" },
  { path: ["site", "gate"], summary: "See who may start which operation" },
];

export const profileCommands: readonly CommandSpec[] = [
  {
    path: ["site", "profile", "sign"],
    summary: "Check a profile, and add a signature to FILE.sig",
    about: "It needs no cluster. Signatures of other content are dropped from FILE.sig.",
    examples: [{ line: "aether site profile sign shop.toml --key ~/.ssh/id_ed25519", about: "" }],
    args: [profileFile],
    flags: [{ ...file("key", "FILE", "an SSH key of one of the sites' signers"), required: true }],
    outputs: tableAndJson,
    load: () => import("./sign.ts"),
  },
  {
    path: ["site", "profile", "adopt"],
    summary: "Show what a signed profile would change, and adopt it",
    examples: [
      { line: "aether site profile adopt shop.toml", about: "shows the difference, and asks" },
      { line: "aether site profile adopt shop.toml --dry-run", about: "only shows it" },
    ],
    args: [profileFile],
    flags: [
      { ...file("signature", "FILE", "its signatures (default FILE.sig)"), many: true },
      { name: "dry-run", kind: "switch", about: "only show the difference" },
      text("digest", "DIGEST", "adopt without asking, if the plan has this digest"),
      yes,
    ],
    outputs: tableAndJson,
    load: () => import("./adopt.ts"),
  },
  {
    path: ["site", "profile", "show"],
    summary: "Show the adopted profile, and how the site deviates from it",
    examples: [
      { line: "aether site profile show", about: "" },
      { line: "aether site profile show --raw", about: "the file itself" },
    ],
    args: [],
    flags: [{ name: "raw", kind: "switch", about: "print only the file" }],
    outputs: tableAndJson,
    load: () => import("./show.ts").then(({ show }) => ({ run: show })),
  },
  {
    path: ["site", "gate", "list"],
    summary: "List the risk class of each operation, and the windows",
    examples: [{ line: "aether site gate list", about: "a tenant's people may run it too" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./show.ts").then(({ listGates }) => ({ run: listGates })),
  },
];
