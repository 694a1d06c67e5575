import type { CommandSpec } from "../../base/terminal/command.ts";
import { confirmVolume, texts } from "../../base/terminal/flags.ts";

export const cloudCommands: readonly CommandSpec[] = [
  {
    path: ["cloud", "check"],
    summary: "Check that the cluster of a file can be created",
    about:
      "Checks credentials, permissions, image, sizes, zones, bundle and clock skew.\n" +
      "For provider hosts it checks every machine and the port between every pair.\n" +
      "Creates nothing. Exits with 1 if a check fails.",
    examples: [
      { line: "aether cloud check cluster.toml", about: "a table, with a hint for each thing that is wrong" },
      { line: "aether cloud check cluster.toml -o json", about: "for programs" },
    ],
    args: [{ name: "file", about: "the cluster's file", completion: "file" }],
    flags: [],
    outputs: ["table", "json"],
    load: () => import("./check.ts"),
  },
  {
    path: ["cloud", "orphans"],
    summary: "Show machines, disks and load balancers of no cluster known here",
    about:
      "A cluster is known if this computer has its journal or context. Other clusters\n" +
      "in the account may belong to other people: check before you delete. --delete\n" +
      "asks for each cluster's name: even with --yes if its members answer, or if\nmachines of its agents run.",
    examples: [
      { line: "aether cloud orphans cluster.toml", about: "in the account and region of that file" },
      { line: "aether cloud orphans cluster.toml --delete", about: "… and delete all but the disks, cluster by cluster" },
      { line: "aether cloud orphans cluster.toml --delete-disk disk-3f9a01c2", about: "delete that disk, with its data" },
    ],
    args: [
      {
        name: "file",
        about: "selects the account and region; by default those of all clusters known here",
        optional: true,
        completion: "file",
      },
    ],
    flags: [
      { name: "delete", kind: "switch", about: "delete what is found, except disks" },
      texts("delete-disk", "DISK", "delete this disk and its data, and nothing else"),
      confirmVolume,
      { name: "yes", short: "y", kind: "switch", about: "do not ask" },
    ],
    outputs: ["table", "json"],
    load: () => import("./orphans.ts"),
  },
  {
    path: ["cloud", "bundle"],
    summary: "Build the archive that new machines install Aether from",
    about:
      "Packs Node, aetherd and its native modules into a reproducible .tar.gz of about\n" +
      "45 MiB. Put it where new machines can download it over https, and add the printed\n" +
      "line to cluster.toml. For another processor than this computer's, and on a Mac,\n" +
      "it downloads Node and the modules from the npm registry, once.",
    examples: [
      { line: "aether cloud bundle aether.tar.gz", about: "prints size, digest and the line bundle_url = … for [cloud]" },
      { line: "aether cloud bundle aether-arm64.tar.gz --arch arm64", about: "for ARM machines" },
    ],
    args: [{ name: "file", about: "the file to write; replaced if it exists", completion: "file" }],
    flags: [{ name: "arch", kind: "text", placeholder: "NAME", about: "amd64 or arm64; default: this computer's processor" }],
    outputs: ["table", "json"],
    load: () => import("../../base/bundle/bundle.ts"),
  },
  {
    path: ["node", "retry"],
    summary: "Retry creating a node's machine in a cloud",
    about:
      "The leader stops trying when the vendor refuses a machine (a quota, an invalid\n" +
      "request), or after three failed attempts. `aether cluster status` shows the\n" +
      "reason.",
    examples: [{ line: "aether node retry n4", about: "after the quota was raised" }],
    args: [{ name: "node", about: "the node's name, n2", completion: "node" }],
    flags: [],
    outputs: ["table", "json"],
    load: () => import("./retry.ts"),
  },
];
