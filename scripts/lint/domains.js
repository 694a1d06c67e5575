/** The folders and files directly below each package's `src`, lowest first: docs/internals/layers.md. */
const domains = [
  "identity",
  "workloads",
  "storage",
  "fencing",
  "metal",
  "scheduling",
  "maintenance",
  "migration",
  "bundles",
  "delivery",
  "network",
  "monitoring",
  "sources",
  "sites",
];

export const domainOrder = {
  core: ["catalog.ts", "kernel", "config", "old-data", "cluster", ...domains, "registry.ts", "guards.ts", "api"],
  node: ["host", "base", "agent", "cluster", "installer", ...domains, "daemon"],
  // `cluster` is on top here, because its status, drain and destroy read all the others.
  cli: ["base", ...domains, "cluster"],
};

/** What a domain may import of a higher one. */
export const holdsRowsOrEvents = (path) => /^core\/src\/.*\/(row|state|events)\.ts$/.test(path);

/** Reading a table takes no more. A longer function is a rule. */
const lookupLinesMax = 7;

/** Whether this export of a file with rows is a rule and no lookup: it is a long function, refuses something, or words a command. */
export function isRule(source, name) {
  const start = `^export (?:function\\*? ${name}\\b|const ${name} = [(<])`;
  const [declaration = ""] = new RegExp(`${start}.*(?:\\n[ )}\\]].*|\\n(?=\\n ))*`, "m").exec(source) ?? [];
  return declaration.split("\n").length > lookupLinesMax || /\bRejection\b|aether | --/.test(declaration);
}

/** What the nouns of one domain may import of each other in any order. These files hold data and no rules. */
export const isDeclaration = (path) => /^core\/src\/.*\/(row|state|events|commands|transitions)\.ts$/.test(path);

/**
 * What must not be part of a circle, for a path such as "core/src/storage/volume/state.ts": in a package with domains the folder in its
 * domain ("storage/volume"), elsewhere the folder or file directly in `src`. Null for a file that ties a domain or such a package together.
 */
export function partOf(path) {
  const [name, , top, ...rest] = path.split("/");
  if (domainOrder[name] === undefined) return top;
  return rest.length > 1 && top !== "agent" ? `${top}/${rest[0]}` : null;
}
