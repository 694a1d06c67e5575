/** The commands for clusters on one's own machines, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, confirmVolume, file, tableAndJson, text, timeout, yes } from "../../base/terminal/flags.ts";

const hostArgument = { name: "host", about: "its name in [[hosts]], or its address if it has none" };

export const hostCommands: readonly CommandSpec[] = [
  {
    path: ["cluster", "host", "list"],
    summary: "Show your machines, their nodes and what is installed",
    examples: [{ line: "aether cluster host list -o wide", about: "with the files and the user on each" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    path: ["cluster", "host", "command"],
    summary: "Print one line that installs a node without a login",
    about:
      "Paste the line on the machine, or put it into cloud-init's runcmd or onto a USB\n" +
      "stick. The machine then waits an hour for bootstrap, scale or replace to enroll\n" +
      "it. Keep the line secret: it holds a join token.",
    examples: [
      { line: "aether cluster host command gamma", about: "" },
      { line: "aether cluster host command gamma --bundle /mnt/aether.tar.gz", about: "from a stick" },
    ],
    args: [hostArgument],
    flags: [
      file("config", "FILE", "the cluster's file (cluster.toml here, else the context's cluster)"),
      text("bundle", "PATH", "where the machine finds the bundle if there is no bundle_url (aether.tar.gz)"),
    ],
    outputs: tableAndJson,
    load: () => import("./command.ts"),
  },
  {
    path: ["cluster", "host", "set-address"],
    summary: "Tell the cluster that a machine has another address",
    about:
      "Give the machine its new address first. Its node and workloads restart, and keep\n" +
      "their data. It needs no quorum to begin. If several machines have moved, name\n" +
      "them all. If interrupted, run it again.",
    examples: [
      { line: "aether cluster host set-address beta=192.0.2.22", about: "" },
      { line: "aether cluster host set-address beta=192.0.2.22 --peer-address 10.0.0.22", about: "" },
    ],
    args: [{ name: "change", about: "HOST=ADDRESS: its name in [[hosts]], and where it is now", many: true }],
    flags: [
      text("peer-address", "ADDRESS", "where the other nodes reach it, if that differs"),
      text("login", "USER@ADDRESS", "its ssh login, if that does not follow from the address"),
      yes,
      timeout("longest wait for the members (2m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./set-address.ts"),
  },
  {
    path: ["cluster", "host", "clean"],
    summary: "Remove a former node from a machine that is back",
    about: "If the machine has data of volumes, the command names them and asks first.",
    examples: [
      { line: "aether cluster host clean beta", about: "after its node was replaced while it was down" },
      { line: "aether cluster host clean beta --confirm-volume db.0.data", about: "erase that too" },
    ],
    args: [hostArgument],
    flags: [confirmVolume],
    outputs: tableAndJson,
    load: () => import("./clean.ts"),
  },
];
