/** How a node or its class names a role. Without Schemas, because agents load it. */

/** The label of a node, or of a join token, that names its role. */
export const roleLabel = "role-bundle";
export const roleWord = {
  pattern: /^[a-z][a-z0-9-]{0,62}$/,
  expected: "1 to 63 lower-case letters, digits and hyphens, a letter first",
};
