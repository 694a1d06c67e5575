import type { CommandSpec, Flag } from "../../base/terminal/command.ts";
import { allOutputs, file, tableAndJson, texts, timeout, yes } from "../../base/terminal/flags.ts";
import { stale } from "../../base/terminal/stale.ts";

const site = { name: "name", about: "a site of `aether site list`" };
const summaries = { name: "file", about: "what `aether site export` wrote at a site", many: true, completion: "file" };
const replace: Flag = {
  name: "replace",
  kind: "switch",
  about: "trust this site in place of the one that the hub knows by its name",
};

export const fleetCommands: readonly CommandSpec[] = [
  {
    path: ["site", "list"],
    summary: "At a hub: list its sites, with health, versions, operations and age",
    examples: [
      { line: "aether site list", about: "the worst first" },
      { line: "aether site list 'shop-*' --unhealthy", about: "only shops that need attention" },
    ],
    args: [{ name: "pattern", about: "a name, with * and ?", optional: true }],
    flags: [{ name: "unhealthy", kind: "switch", about: "leave out the sites that are healthy" }, stale],
    outputs: allOutputs,
    findingsOf: ["site"],
    load: () => import("./read.ts").then(({ list }) => ({ run: list })),
  },
  {
    path: ["site", "show"],
    summary: "At a hub: show a site, and the commands that lead on. At a site, without NAME: show its hub",
    examples: [
      { line: "aether site show shop-17", about: "" },
      { line: "aether --context shop-17 site show", about: "do its summaries arrive?" },
    ],
    args: [{ ...site, optional: true }],
    flags: [stale],
    outputs: tableAndJson,
    load: () => import("./read.ts").then(({ show }) => ({ run: show })),
  },
  {
    path: ["site", "connect"],
    summary: "At a site: report to a hub from now on",
    about: "With HUB it also adds the site there. The hub gets the site's public key, and no access to it.",
    examples: [
      { line: "aether --context shop-17 site connect central", about: "you are an operator of both" },
      { line: "aether site connect central --address hub.example.com:443", about: "the hub is behind a forwarded port" },
      { line: "aether site connect --address hub.example.com:8401 --ca hub-ca.pem", about: "somebody else adds it at the hub" },
    ],
    args: [{ name: "hub", about: "the hub's context", optional: true, completion: "context" }],
    flags: [
      texts("address", "HOST:PORT", "where the site reaches a member's port for agents (default: those of HUB)"),
      file("ca", "FILE", "the hub's CA, in place of HUB"),
      replace,
      timeout("how long to wait for the first summary to arrive (60s)"),
    ],
    outputs: tableAndJson,
    load: () => import("./connect.ts").then(({ connect }) => ({ run: connect })),
  },
  {
    path: ["site", "disconnect"],
    summary: "At a site: stop reporting to its hub",
    examples: [{ line: "aether --context shop-17 site disconnect", about: "" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./connect.ts").then(({ disconnect }) => ({ run: disconnect })),
  },
  {
    path: ["site", "export"],
    summary: "At a site: write its signed summary to a file, to be carried to the hub",
    examples: [{ line: "aether site export --file /media/stick/shop-17.json", about: "" }],
    args: [],
    flags: [file("file", "FILE", "where to write it (default SITE-summary.json); - for standard output")],
    outputs: tableAndJson,
    load: () => import("./files.ts").then(({ exportSummary }) => ({ run: exportSummary })),
  },
  {
    path: ["site", "add"],
    summary: "At a hub: trust the sites that have signed these summaries",
    examples: [
      { line: "aether site add shop-17-summary.json", about: "" },
      { line: "aether site add shop-17-summary.json --replace", about: "after the site was rebuilt or restored" },
    ],
    args: [summaries],
    flags: [replace],
    outputs: tableAndJson,
    load: () => import("./files.ts").then(({ add }) => ({ run: add })),
  },
  {
    path: ["site", "import"],
    summary: "At a hub: take the summaries of sites that it knows",
    examples: [{ line: "aether site import shop-17.json shop-18.json", about: "a file that is not newer changes nothing" }],
    args: [summaries],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./files.ts").then(({ importSummaries }) => ({ run: importSummaries })),
  },
  {
    path: ["site", "remove"],
    summary: "At a hub: forget a site, and refuse its summaries",
    examples: [{ line: "aether site remove shop-17", about: "" }],
    args: [site],
    flags: [yes],
    outputs: tableAndJson,
    load: () => import("./connect.ts").then(({ remove }) => ({ run: remove })),
  },
];
