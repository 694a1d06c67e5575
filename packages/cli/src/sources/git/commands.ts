/** `aether git …`, as data. */
import type { CommandSpec, Flag, Group } from "../../base/terminal/command.ts";
import {
  allOutputs,
  detach,
  duration,
  file,
  reason,
  tableAndJson,
  text,
  texts,
  timeout,
  yes,
} from "../../base/terminal/flags.ts";
import { stale } from "../../base/terminal/stale.ts";

export const gitGroup: Group = { path: ["git"], summary: "Let the cluster follow a git repository" };

const name = { name: "name", about: "the source; not needed if there is only one", optional: true, completion: "git-source" };
const credential = (flag: string, about: string): Flag => text(flag, "@FILE", about);

const settings: readonly Flag[] = [
  text("ref", "NAME", "the branch or tag, HEAD, or a commit's id (default main)"),
  texts("path", "PATH", "a folder or file in the repository; * matches within a part (default .)"),
  text("stage", "NAME", "the stage of the blueprints that have stages"),
  text("app-name", "NAME", "deploy its one blueprint as a copy with this name, and nothing else"),
  duration("interval", "how often the leader polls (default 1m)"),
  { name: "prune", kind: "switch", about: "remove what the source owns, and no file has any more" },
  { name: "prune-serving", kind: "switch", about: "prune services and entrances without approval" },
  { name: "prune-max", kind: "integer", placeholder: "N", about: "more removals wait for approval (default 5, and half of all)" },
  {
    ...text("drift", "MODE", "others' changes: refuse (default), record or correct"),
    completion: ["refuse", "record", "correct"],
  },
  credential("token", "for https: an access token that may read"),
  text("user", "NAME", "for https: the token's user, if the server asks for one"),
  file("ca", "FILE", "the authority of the server and the forge, as PEM"),
  credential("ssh-key", "for ssh: a private key without a passphrase"),
  file("known-hosts", "FILE", "for ssh: the server's public keys"),
  file("signers", "FILE", "allowed_signers; the newest commit must be signed by one"),
  credential("age-key", "the age key that opens *.sops.yaml files"),
  credential("webhook-secret", "accept webhooks that are signed with it"),
  { ...text("forge", "TYPE", "send commit statuses to github, gitlab or forgejo"), completion: ["github", "gitlab", "forgejo"] },
  text("forge-url", "URL", "the repository's page (default: from its address)"),
  credential("forge-token", "a token that may write statuses (default: --token)"),
  { ...text("forge-logs", "on|off", "log lines in a failed commit's status (default off)"), completion: ["on", "off"] },
  texts("registry", "HOST", "for a tenant's source: a registry whose tags it may use"),
];
const credentials =
  "A credential is @FILE, - for standard input, or '${secrets:aether-git/NAME}'.\nIt is stored as a secret of the cluster.";
const following = [detach, timeout("how long to wait for the commit (default 5m)")];

const change = (verb: "add" | "set") => async () => ({ run: (await import("./change.ts"))[verb] });
const steer = (verb: "sync" | "approve" | "suspend" | "resume" | "patch" | "remove") => async () => ({
  run: (await import("./steer.ts"))[verb],
});
const show = (verb: "list" | "status") => async () => ({ run: (await import("./show.ts"))[verb] });

export const gitCommands: readonly CommandSpec[] = [
  {
    path: ["git", "add"],
    summary: "Apply each new commit of a branch or tag",
    about: `The leader fetches with its git, and applies the files as\n\`aether apply\` does. See docs/handbook/git.md.\n${credentials}`,
    examples: [
      { line: "aether git add https://git.example.org/ops/fleet.git --path live --prune", about: "" },
      { line: "aether git add git@example.org:ops/fleet --ssh-key @key --known-hosts hosts", about: "" },
      { line: "aether git add https://git.example.org/shop.git --ref HEAD", about: "its default branch" },
      { line: "aether git add https://git.example.org/shop.git --path compose.yaml", about: "" },
      { line: "aether git add ./fleet --interval 2s", about: "a folder, for a local cluster" },
    ],
    args: [{ name: "url", about: "https://HOST/PATH, ssh://USER@HOST/PATH or USER@HOST:PATH" }],
    flags: [
      text("name", "NAME", "the source's name (default: the repository's)"),
      text("tenant", "NAME", "its commits can do only what this tenant's people can"),
      ...settings,
      ...following,
    ],
    outputs: tableAndJson,
    load: change("add"),
  },
  {
    path: ["git", "set"],
    summary: "Change the settings of a git source",
    about: `What you leave out stays as it is.\n${credentials}`,
    examples: [
      { line: "aether git set fleet --ref production --drift correct", about: "" },
      { line: "aether git set fleet --unset prune", about: "back to its default" },
    ],
    args: [name],
    flags: [
      text("url", "URL", "the repository's address"),
      ...settings,
      texts("unset", "FLAG", "take back this flag"),
      ...following,
    ],
    outputs: tableAndJson,
    load: change("set"),
  },
  {
    path: ["git", "list"],
    summary: "Show the git sources",
    examples: [{ line: "aether git list", about: "" }],
    args: [],
    flags: [stale],
    outputs: allOutputs,
    findingsOf: ["git-source"],
    load: show("list"),
  },
  {
    path: ["git", "status"],
    summary: "Show a source's commit, its drift, and what waits",
    examples: [{ line: "aether git status fleet", about: "" }],
    args: [{ ...name, about: "the source; default: all" }],
    flags: [stale],
    outputs: tableAndJson,
    load: show("status"),
  },
  {
    path: ["git", "sync"],
    summary: "Poll now, and wait until the newest commit is applied and healthy",
    about: "The exit code is 4 if the commit is refused or waits for approval, and 1 if it\ncannot be fetched or is rolled back.",
    examples: [
      { line: "aether git sync fleet", about: "" },
      { line: "aether git sync --detach", about: "only wake the leader" },
    ],
    args: [name],
    flags: following,
    outputs: tableAndJson,
    load: steer("sync"),
  },
  {
    path: ["git", "approve"],
    summary: "Show the plan of the commit that waits, and let it be applied",
    examples: [
      { line: "aether git approve fleet", about: "" },
      { line: "aether git approve fleet --digest 0c41d7a2e96b38f5", about: "for scripts" },
    ],
    args: [name],
    flags: [text("digest", "DIGEST", "approve only this plan, without asking"), yes, ...following],
    outputs: tableAndJson,
    load: steer("approve"),
  },
  {
    path: ["git", "suspend"],
    summary: "Apply no commit for now, and let people change the source's objects",
    examples: [{ line: "aether git suspend fleet --reason 'incident 42' --for 2h", about: "" }],
    args: [name],
    flags: [{ ...reason, required: true }, duration("for", "resume by itself after this time")],
    outputs: tableAndJson,
    load: steer("suspend"),
  },
  {
    path: ["git", "resume"],
    summary: "Follow the repository again, also after a restore or a revocation",
    examples: [{ line: "aether git resume fleet", about: "" }],
    args: [name],
    flags: following,
    outputs: tableAndJson,
    load: steer("resume"),
  },
  {
    path: ["git", "patch"],
    summary: "Print what others have changed, as a patch to the applied commit",
    examples: [{ line: "aether git patch fleet > drift.patch", about: "for git apply, at the top of your clone" }],
    args: [name],
    flags: [],
    outputs: tableAndJson,
    load: steer("patch"),
  },
  {
    path: ["git", "remove"],
    summary: "Stop following a repository; its objects stay, without an owner",
    examples: [{ line: "aether git remove fleet", about: "" }],
    args: [{ ...name, about: "the source", optional: false }],
    flags: [yes],
    outputs: tableAndJson,
    load: steer("remove"),
  },
];
