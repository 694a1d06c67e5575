/** `aether cluster rotate-secret`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { detach, file, tableAndJson, text, timeout, yes } from "../../base/terminal/flags.ts";

export const rotateSecretCommand: CommandSpec = {
  path: ["cluster", "rotate-secret"],
  summary: "Replace the cluster secret and the CA while the cluster runs",
  about:
    "The new secret is stored on this computer first, then handed to every member. During the overlap both CAs count: agents get new\n" +
    "certificates by themselves, people with their next command. When all have one, or the overlap is over, the old CA is refused.\n" +
    "The members carry it through; this command only follows.",
  examples: [
    { line: "aether cluster rotate-secret", about: "to a generated secret" },
    { line: "aether cluster rotate-secret --overlap 7d", about: "give absent people and agents a week" },
    { line: "aether cluster rotate-secret --secret-file new.txt --overlap 0", about: "after a leak" },
    { line: "aether cluster rotate-secret --status", about: "who holds it up, and what to do" },
    { line: "aether cluster rotate-secret --finish", about: "end the overlap now" },
  ],
  args: [],
  flags: [
    file("secret-file", "FILE", "the new secret, or - for standard input; by default one is generated"),
    text("overlap", "TIME", "the longest wait for people and absent agents, up to 30d (24h)"),
    { name: "status", kind: "switch", about: "show the newest rotation; change nothing" },
    { name: "resume", kind: "switch", about: "follow the rotation that is running; start none" },
    {
      name: "finish",
      kind: "switch",
      about: "end the overlap now; people and absent agents without a new certificate lose access",
    },
    { name: "abort", kind: "switch", about: "stop a rotation whose CA has signed nothing yet" },
    yes,
    detach,
    timeout("how long to follow it; it goes on afterwards (2m)"),
  ],
  outputs: tableAndJson,
  load: () => import("./rotate-secret.ts"),
};
