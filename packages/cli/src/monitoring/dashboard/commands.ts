/** `aether dashboard …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, tableAndJson } from "../../base/terminal/flags.ts";

export const dashboardCommands: readonly CommandSpec[] = [
  {
    path: ["dashboard"],
    summary: "Open the dashboard in a browser, with a link that works once",
    about:
      "The link signs one browser in as you, within 10 minutes. For a cluster on this\n" +
      "computer the command then ends. For any other it keeps running, and forwards\n" +
      "the browser's requests over the API's port.",
    examples: [
      { line: "aether dashboard", about: "" },
      { line: "aether dashboard --print", about: "where there is no browser" },
      { line: "aether dashboard --role viewer --ttl 7d", about: "for a screen on the wall" },
    ],
    args: [],
    flags: [
      { name: "print", kind: "switch", about: "only print the link" },
      {
        name: "role",
        kind: "text",
        placeholder: "ROLE",
        about: "operator or viewer (yours)",
        completion: ["operator", "viewer"],
      },
      { name: "ttl", kind: "text", placeholder: "TIME", about: "how long the session lasts, 1s to 7d (12h)" },
      { name: "forward", kind: "switch", about: "forward, also for a cluster on this computer" },
      { name: "port", kind: "integer", placeholder: "N", about: "forward from this port of 127.0.0.1 (a free one)" },
      { name: "direct", kind: "switch", about: "link to a member's own port, with the cluster's CA" },
    ],
    outputs: tableAndJson,
    load: () => import("./open.ts"),
  },
  {
    path: ["dashboard", "session", "list"],
    summary: "Show who is signed in, and the links that are not used yet",
    examples: [{ line: "aether dashboard session list", about: "" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    load: () => import("./sessions.ts"),
  },
  {
    path: ["dashboard", "session", "revoke"],
    summary: "Sign a browser out, or void a link",
    examples: [
      { line: "aether dashboard session revoke 3f9a1c07b2e4", about: "" },
      { line: "aether dashboard session revoke --all", about: "of all people" },
    ],
    args: [{ name: "session", about: "its id", optional: true }],
    flags: [{ name: "all", kind: "switch", about: "every session and link" }],
    outputs: tableAndJson,
    load: () => import("./revoke.ts"),
  },
];
