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
