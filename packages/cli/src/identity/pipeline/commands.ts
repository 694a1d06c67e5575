import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson, texts, yes } from "../../base/terminal/flags.ts";
import { rightsFlags } from "../operator/rights-flags.ts";

export const trustCommands: readonly CommandSpec[] = [
  {
    path: ["operator", "trust", "set"],
    summary: "Let the jobs of a repository log in without a stored key",
    about: "It replaces the whole rule. A change ends the rule's logins. See docs/guides/identity/pipelines.md.",
    examples: [
      {
        line: "aether operator trust set shop --app shop --issuer https://gitlab.example.com --claim project_id=20 --claim ref_path=refs/heads/main",
        about: "",
      },
    ],
    args: [{ name: "name", about: "of the rule" }],
    flags: [
      { name: "issuer", kind: "text", placeholder: "URL", required: true, about: "exactly as the CI system's tokens state it" },
      texts("claim", "NAME=VALUE", "what a token must say: the repository's id, and the branch or event"),
      ...rightsFlags,
      {
        name: "role",
        kind: "text",
        placeholder: "ROLE",
        about: "operator (default; needs --app) or viewer",
        completion: ["operator", "viewer"],
      },
      { name: "lifetime", kind: "duration", placeholder: "TIME", about: "of a job's certificate, 5s to 1h (default 15m)" },
      { name: "ca", kind: "text", placeholder: "FILE", about: "the issuer's own CA, PEM", completion: "file" },
    ],
    outputs: tableAndJson,
    load: () => import("./trust.ts").then(({ set }) => ({ run: set })),
  },
  {
    path: ["operator", "trust", "list"],
    summary: "Show the trust rules, and the line that jobs log in with",
    examples: [{ line: "aether operator trust list", about: "" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./trust.ts").then(({ list }) => ({ run: list })),
  },
  {
    path: ["operator", "trust", "resume"],
    summary: "Take a trust rule over, and end its suspension",
    about: "A rule is suspended when its author is revoked, the cluster secret is rotated, or it comes from a backup.",
    examples: [{ line: "aether operator trust resume shop", about: "" }],
    args: [{ name: "name", about: "of the rule" }],
    flags: [yes],
    outputs: tableAndJson,
    load: () => import("./trust.ts").then(({ resume }) => ({ run: resume })),
  },
  {
    path: ["operator", "trust", "remove"],
    summary: "Remove a trust rule, and end its logins",
    examples: [{ line: "aether operator trust remove shop", about: "" }],
    args: [{ name: "name", about: "of the rule" }],
    flags: [yes],
    outputs: tableAndJson,
    load: () => import("./trust.ts").then(({ remove }) => ({ run: remove })),
  },
];
