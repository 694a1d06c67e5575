/** The commands of `aether bundle` that work on files and need no cluster, as data. */
import type { CommandSpec, Flag } from "../../base/terminal/command.ts";
import { allOutputs, file, tableAndJson, text, texts } from "../../base/terminal/flags.ts";

const bundleArgument = { name: "file", about: "a role bundle, or bundles/ROLE/SEQUENCE of a depot's folder", completion: "file" };
export const keyFlag: Flag = { ...file("key", "KEY", "sign with this SSH key, or the .pub of a key in ssh-agent"), many: true };
export const toFlag: Flag = file("to", "FOLDER", "where ROLE-VERSION.role is written (here)");

export const archiveCommands: readonly CommandSpec[] = [
  {
    path: ["bundle", "inspect"],
    summary: "Show what a role bundle holds and needs",
    examples: [
      { line: "aether bundle inspect gnb-1.0.role", about: "" },
      { line: "aether bundle inspect gnb-1.0.role -o wide", about: "every file" },
      { line: "aether bundle inspect gnb-1.0.role --sbom", about: "for a scanner" },
    ],
    args: [bundleArgument],
    flags: [{ name: "sbom", kind: "switch", about: "print its SBOM, in CycloneDX" }],
    outputs: allOutputs,
    load: () => import("./inspect.ts"),
  },
  {
    path: ["bundle", "verify"],
    summary: "Check the signatures and every blob of a role bundle",
    about: "The exit code is 4 if it is damaged or lacks a signature.",
    examples: [{ line: "aether bundle verify gnb-1.0.role --signers allowed_signers", about: "" }],
    args: [bundleArgument],
    flags: [
      { ...file("signers", "FILE", "the keys that count, as OpenSSH's allowed_signers"), required: true },
      { name: "threshold", kind: "integer", placeholder: "N", about: "how many of them must have signed (1)" },
    ],
    outputs: tableAndJson,
    load: () => import("./verify.ts"),
  },
  {
    path: ["bundle", "diff"],
    summary: "Show what changes from one role bundle to another",
    examples: [{ line: "aether bundle diff gnb-1.0.role gnb-1.1.role", about: "" }],
    args: [
      { ...bundleArgument, name: "old" },
      { name: "new", about: "another one", completion: "file" },
    ],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./diff.ts"),
  },
  {
    path: ["bundle", "sign"],
    summary: "Add a signature to a role bundle",
    examples: [
      { line: "aether bundle sign gnb-1.0.role --key ~/.ssh/id_ed25519", about: "" },
      { line: "aether bundle sign gnb-1.0.role --signature index.json.sig", about: "made elsewhere" },
    ],
    args: [bundleArgument],
    flags: [keyFlag, { ...file("signature", "FILE", "what ssh-keygen -Y sign -n aether-bundle made of index.json"), many: true }],
    outputs: tableAndJson,
    load: () => import("./sign.ts"),
  },
  {
    path: ["bundle", "patch"],
    summary: "Make a new version of a role bundle with some files replaced",
    about: "It needs neither the spec nor a network. The old signatures do not carry over.",
    examples: [{ line: "aether bundle patch gnb-1.0.role --replace /etc/motd=motd --new-version 1.0.1", about: "" }],
    args: [bundleArgument],
    flags: [
      { ...texts("replace", "PATH=FILE", "a path on the host, and its new content"), required: true },
      { ...text("new-version", "VERSION", "of the new bundle"), required: true },
      { name: "sequence", kind: "integer", placeholder: "N", about: "of the new bundle (from its version, or one more)" },
      keyFlag,
      toFlag,
    ],
    outputs: tableAndJson,
    load: () => import("./patch.ts"),
  },
];
