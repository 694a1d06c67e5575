/** Aether's own lint rules: who may import whom (docs/internals/layers.md), the purity of the rules, and deep imports of effect. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { domainOrder, holdsRowsOrEvents, isDeclaration, isRule, partOf } from "./domains.js";
import { circleThrough, folderGraph, folderOf, isTest } from "./folders.js";
import { noBareLevelsRule } from "./feature-levels.js";
import { findManifest, packageNameOf } from "./manifests.js";
import { neutralSitesRule } from "./neutral-sites.js";
import { noDriverNamesRule } from "./driver-names.js";
import { namesNotIdsRule } from "./names.js";
import { noOldReleasesRule } from "./old-releases.js";
import { noProgramsInStringsRule, scriptValuesRule } from "./programs.js";
import { noOneLetterMembersRule, noPrivateWordsRule, noSelfComparisonRule, oneValueAStatementRule } from "./readability.js";

/** A package may import those listed and nothing else of ours. */
const floors = {
  core: [],
  raft: [],
  system: [],
  cloud: ["core", "system"],
  store: ["raft", "core", "system"],
  node: ["store", "raft", "cloud", "core", "system"],
  cli: ["node", "store", "cloud", "core", "system"],
  kubernetes: ["core", "system"],
  sim: ["cli", "node", "store", "cloud", "raft", "core", "system"],
};

/** The module of cloud that sends HTTP for everybody. It loads nothing of cloud's providers. */
const outboundClient = "@aether/cloud/internal/http/outbound";

const roomOf = (file) => /packages\/([a-z-]+)\/src\//.exec(file)?.[1];
const isPure = (file) => !isTest(file) && (/packages\/core\/src\//.test(file) || /packages\/raft\/src\/core\//.test(file));

/** Calls `check(node, specifier)` for every static import, re-export and literal dynamic import. */
const onImports = (check) => {
  const visit = (node) => node.source && typeof node.source.value === "string" && check(node, node.source.value);
  return {
    ImportDeclaration: visit,
    ExportNamedDeclaration: visit,
    ExportAllDeclaration: visit,
    ImportExpression: visit,
    TSImportType: visit,
  };
};

const floorsRule = {
  create(context) {
    const room = roomOf(context.filename);
    // Its tests run real clusters.
    const allowed = room === "kubernetes" && isTest(context.filename) ? floors.sim : floors[room];
    if (allowed === undefined) return {};
    return onImports((node, specifier) => {
      const ours = /^@aether\/([a-z-]+)(\/|$)/.exec(specifier)?.[1];
      const isShared = room === "store" && [outboundClient, "@aether/cloud/internal/aws/s3-bucket"].includes(specifier);
      if (ours !== undefined && !allowed.includes(ours) && !isShared) {
        const may = allowed.length === 0 ? "nothing of ours" : allowed.join(", ");
        context.report({ node, message: `packages/${room} may not import packages/${ours}: its floor allows ${may}` });
      }
      // A manifest is data: the version stands in the one that is released.
      const climbs =
        specifier.startsWith(".") &&
        !specifier.endsWith("/package.json") &&
        new URL(specifier, `file://${context.filename}`).pathname;
      if (climbs && !climbs.includes(`/packages/${room}/`) && !isTest(context.filename)) {
        context.report({ node, message: `${specifier} leaves packages/${room}: import another package by its name` });
      }
    });
  },
};

const declaredImportsRule = {
  create(context) {
    const manifest = findManifest(dirname(context.filename));
    if (manifest === null) return {};
    return onImports((node, specifier) => {
      const name = packageNameOf(specifier);
      if (name !== undefined && !manifest.declares(name))
        context.report({ node, message: `${name} is not declared: add it to ${manifest.path}, and run npm install` });
    });
  },
};

/**
 * A rule about imports of our own files. `judge` gets `from` and `to` as paths below the folder `packages`, such as "node/src/aetherd.ts",
 * and answers with a complaint or null.
 */
const importRule = (judge) => ({
  create(context) {
    const [, root, file] =
      /^(.*)\/packages\/([a-z-]+\/src\/.*)$/.exec(context.filename) ??
      /^(.*)\/((?:bench|scripts|packaging)\/.*)$/.exec(context.filename) ??
      [];
    if (root === undefined) return {};
    const from = context.filename === join(root, "packages", file) ? file : `../${file}`;
    return onImports((node, specifier) => {
      const [, name, path] = /^@aether\/([a-z-]+)\/internal\/(.+)$/.exec(specifier) ?? [];
      if (name === undefined && !specifier.startsWith(".")) return;
      const to = name === undefined ? join(dirname(from), specifier) : `${name}/src/${path}.ts`;
      const message = judge({ packages: join(root, "packages"), from, to, node });
      if (message !== null) context.report({ node, message });
    });
  },
});

const domainOrderRule = importRule(({ packages, from, to, node }) => {
  if (holdsRowsOrEvents(from) && node.type.startsWith("Export"))
    return `lower domains may import this file, so it may not pass on ${to}: move what they need down`;
  const [name, , here, file] = from.split("/");
  const order = domainOrder[name];
  // Files directly in src put the domains together.
  if (order === undefined || file === undefined || isTest(from)) return null;
  if (!order.includes(here))
    return `${here} is no domain of packages/${name}: put it into one, or add it to scripts/lint/domains.js`;
  const [other, , there] = to.split("/");
  if (other !== name || order.indexOf(there) <= order.indexOf(here)) return null;
  const refused = holdsRowsOrEvents(to) ? findImportedRule(node, join(packages, to)) : to;
  if (refused === undefined) return null;
  return `${here} stands below ${there} and may not import ${refused}: move what both need down, or have it passed in`;
});

function findImportedRule({ specifiers = [] }, path) {
  const source = existsSync(path) ? readFileSync(path, "utf8") : "";
  const rule = specifiers.find(({ imported }) => imported !== undefined && isRule(source, imported.name));
  return rule && `the rule ${rule.imported.name}`;
}

const graphs = new Map();

const folderOrderRule = importRule(({ packages, from, to }) => {
  const prefix = `${folderOf(from)}/src/`;
  if (isTest(from) || !to.startsWith(prefix)) return null;
  const here = partOf(from);
  const there = partOf(to);
  if (here === there || here === null || there === null || isDeclaration(to)) return null;
  const src = join(packages, prefix);
  if (!graphs.has(src)) graphs.set(src, folderGraph(src));
  const circle = circleThrough(graphs.get(src), here, there);
  // A circle of single files is left to import/no-cycle.
  if (circle === null || circle.every((part) => part.endsWith(".ts"))) return null;
  const files = circle.slice(1, -1).map((folder, at) =>
    graphs
      .get(src)
      .get(folder)
      .get(circle[at + 2]),
  );
  return `folders import each other in a circle: ${circle.join(" → ")} (through ${files.join(", ")}); move what they share below them`;
});

/** What puts a program together, and the one file that may import it. */
const entryPoints = { "node/src/daemon/": "node/src/aetherd.ts", "cli/src/main.ts": "cli/src/aether.ts" };

const entryPointsRule = importRule(({ from, to }) => {
  const [top, entry] = Object.entries(entryPoints).find(([path]) => to.startsWith(path)) ?? [];
  if (top === undefined || from === entry || from.startsWith(top) || isTest(from)) return null;
  return `only ${entry} may import ${top}: move what is needed into a lower folder`;
});

const agentApartRule = importRule(({ from, to }) => {
  const agent = /^node\/src\/(agent|host)\//;
  if (!agent.test(from) || isTest(from) || agent.test(to) || /^(core|system)\//.test(to)) return null;
  // An agent loads these only in a cluster with a log sink.
  if (from.startsWith("node/src/host/sinks/") && /^cloud\/src\/http\/(outbound|system-authorities)\.ts$/.test(to)) return null;
  // And this one only for the keys of a repository on S3, and for a database's log there.
  if (from.endsWith("/bucket-files.ts") && to === "cloud/src/aws/s3-bucket.ts") return null;
  // And this one only for jobs on volumes, so that restic takes the same proxy.
  if (from.endsWith("/backup/restic.ts") && to === "cloud/src/http/proxy.ts") return null;
  return `the agent may import only itself, core, system and libraries, not ${to}: have it passed in`;
});

/** Only the named exports of a package are public, so our own code takes the paths that may change. */
const internalImportsRule = {
  create: (context) =>
    onImports((node, specifier) => {
      if (!/^@aether\/[a-z-]+\/(?!internal\/)/.test(specifier)) return;
      const message = `${specifier} is for programs outside this repository: import @aether/PACKAGE/internal/PATH`;
      context.report({ node, message });
    }),
};

const impureGlobals = new Set([
  "Date",
  "setTimeout",
  "setInterval",
  "setImmediate",
  "clearTimeout",
  "clearInterval",
  "queueMicrotask",
  "process",
  "fetch",
  "performance",
  "crypto",
]);

/** Their results depend on their arguments alone. */
const pureCrypto = new Set(["hash", "verify", "createPublicKey"]);

const purityRule = {
  create(context) {
    if (!isPure(context.filename)) return {};
    const report = (node, what) =>
      context.report({ node, message: `${what} has no place in pure code: time, ids and chance come in as values` });
    return {
      ...onImports((node, specifier) => {
        const isFunctional = specifier === "node:crypto" && node.specifiers?.every((each) => pureCrypto.has(each.imported?.name));
        if (specifier.startsWith("node:") && !isFunctional) report(node, specifier);
      }),
      MemberExpression(node) {
        if (node.object.name === "Math" && node.property.name === "random") report(node, "Math.random");
        if (node.object.type === "Identifier" && impureGlobals.has(node.object.name)) report(node, node.object.name);
      },
      CallExpression(node) {
        if (node.callee.type === "Identifier" && impureGlobals.has(node.callee.name)) report(node, node.callee.name);
      },
      NewExpression(node) {
        if (node.callee.type === "Identifier" && impureGlobals.has(node.callee.name)) report(node, node.callee.name);
        if (node.callee.name === "Promise" && /packages\/raft\/src\/core\//.test(context.filename)) report(node, "Promise");
      },
    };
  },
};

/** The outbound client, and those that speak to the cluster's own machines: members, instances, hypervisors. */
const ownHttpClients = [
  "cloud/src/http/pool.ts",
  "cli/src/identity/login/members.ts",
  "kubernetes/src/base/http.ts",
  "node/src/agent/workloads/artifacts/cache.ts",
  "node/src/agent/delivery/ingress/builtin/",
  "node/src/agent/delivery/ingress/repeat-request.ts",
  "node/src/agent/maintenance/rollout/host-health.ts",
  "node/src/agent/maintenance/spot-notice/poll.ts",
  "node/src/agent/workloads/resources/health-check.ts",
  "node/src/agent/workloads/runtime/container/docker/api.ts",
  "node/src/agent/workloads/runtime/vm/firecracker.ts",
  "node/src/workloads/artifacts/service.ts",
  "node/src/cluster/backup/peer-repository.ts",
  "node/src/cluster/client/",
  "node/src/cluster/enrollment/exchange.ts",
  "node/src/installer/client.ts",
  "node/src/cluster/member/peer-http.ts",
];

const oneHttpClientRule = {
  create(context) {
    const file = context.filename;
    if (isTest(file) || roomOf(file) === undefined || ownHttpClients.some((path) => file.includes(`packages/${path}`))) return {};
    const report = (node, what) =>
      context.report({ node, message: `${what} knows no proxy and no limits: use ${outboundClient}` });
    const sends = ({ imported, importKind }) =>
      importKind !== "type" && ["request", "get", "connect", "default"].includes(imported?.name ?? "default");
    const isDeclared = (scope) => scope !== null && (scope.set.get("fetch")?.defs.length > 0 || isDeclared(scope.upper));
    return {
      ...onImports((node, specifier) => {
        if (node.importKind === "type" || node.type === "TSImportType") return;
        const isClient = /^(node:)?http[s2]?$/.test(specifier)
          ? (node.specifiers?.some(sends) ?? true)
          : /^undici|(Fetch|Node)HttpClient$/.test(specifier);
        if (isClient) report(node, specifier);
      }),
      CallExpression(node) {
        const { name, object, property } = node.callee;
        const isGlobal = name === "fetch" && !isDeclared(context.sourceCode.getScope(node));
        if (isGlobal || (object?.name === "globalThis" && property.name === "fetch")) report(node, "fetch");
      },
    };
  },
};

/** How a copy of a shared function looks, what to use instead, and the files that may hold it: docs/internals/layers.md. */
const sharedFunctions = [
  [/(\w+) instanceof Error \? \1\.message : String\(\1\)/g, "errorText", ["kernel/text/error-text.ts"]],
  [/(\w+) instanceof Error \? \1 : new Error\(String\(\1\)\)/g, "asError", ["kernel/text/error-text.ts"]],
  [/\* 2 \*\* [a-z(]/g, "backoffMs", ["kernel/backoff.ts"]],
  [/\brename(Sync)?\(`[^`]*\.(new|tmp)`/g, "writeAtomically", ["store/src/file-folder.ts"]],
  [/\.replaceAll\("'", `'/g, "quoted", ["kernel/text/shell-quote.ts"]],
  [/\.call</g, "clientOf", []],
  [/\breaddir(Sync)?\(.*recursive: true, withFileTypes/g, "listTree", []],
  // The simulator's checker writes the views that it expects by itself.
  [/\bthings\[["`]/g, "the noun's viewKey", ["profiles/cluster/agents/views.ts"]],
  // socat prints bytes, and stty has no deadline.
  [
    /\bexecFile\(|\bpromisify\(exec(File)?\)/g,
    "runToEnd",
    ["system/src/run-to-end.ts", "network/neighbours.ts", "runtime/terminal.ts"],
  ],
  // The simulator's scripts call git, and are not shipped.
  [
    /\b(spawn|exec|execFile)Sync\(/g,
    "runToEndSync",
    ["system/src/run-to-end.ts", "soak/record.ts", "chaos/chaos.ts", "mutants/mutants.ts"],
  ],
  // Collecting the output of `spawn`. A sensor's program may never end even when killed, and restic streams.
  // git prints bytes, and its helpers must end with it.
  [
    /\.stdout\??(\.setEncoding\("utf8"\))?\.on\("data"/g,
    "runToEnd",
    ["system/src/start-program.ts", "telemetry/sensors.ts", "backup/restic.ts", "git/run-git.ts"],
  ],
];

const noCopiesRule = {
  create: (context) => ({
    Program() {
      const { filename, sourceCode } = context;
      // raft imports nothing of ours.
      if (isTest(filename) || [undefined, "raft"].includes(roomOf(filename))) return;
      for (const [pattern, name, homes] of sharedFunctions) {
        if (homes.some((home) => filename.endsWith(home))) continue;
        for (const { index } of sourceCode.text.matchAll(pattern)) {
          context.report({
            loc: sourceCode.getLocFromIndex(index),
            message: `use ${String(name)}: see "Shared functions" in docs/internals/layers.md`,
          });
        }
      }
    },
  }),
};

const deepEffectRule = {
  create(context) {
    if (isTest(context.filename) || roomOf(context.filename) === undefined) return {};
    return onImports((node, specifier) => {
      const barrels = ["effect", "@effect/platform-node", "effect/http-api", "effect/http", "effect/cli"];
      if (barrels.includes(specifier) && node.importKind !== "type") {
        context.report({ node, message: `${specifier} is a barrel and costs start-up time: import the module itself` });
      }
    });
  },
};

export default {
  meta: { name: "aether" },
  rules: {
    floors: floorsRule,
    "declared-imports": declaredImportsRule,
    "neutral-sites": neutralSitesRule,
    "domain-order": domainOrderRule,
    "folder-order": folderOrderRule,
    "entry-points": entryPointsRule,
    "agent-apart": agentApartRule,
    "internal-imports": internalImportsRule,
    "one-http-client": oneHttpClientRule,
    "no-copies": noCopiesRule,
    "no-bare-levels": noBareLevelsRule,
    "no-driver-names": noDriverNamesRule,
    "names-not-ids": namesNotIdsRule,
    "no-old-releases": noOldReleasesRule,
    "no-programs-in-strings": noProgramsInStringsRule,
    "script-values": scriptValuesRule,
    purity: purityRule,
    "deep-effect": deepEffectRule,
    "one-value-a-statement": oneValueAStatementRule,
    "no-self-comparison": noSelfComparisonRule,
    "no-one-letter-members": noOneLetterMembersRule,
    "no-private-words": noPrivateWordsRule,
  },
};
