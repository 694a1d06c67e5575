/** Code asks for a feature by its name (docs/internals/cluster.md). This rule refuses the other ways to ask. */

const advice = "ask for a feature of core/src/kernel/feature-table.ts by its name";
const comparisons = new Set(["<", "<=", ">", ">=", "===", "!=="]);

/** The first is stored in the cluster's row, and the second is sent to agents. */
const releasedNames = new Set(["level6Index", "level7Sides"]);
/** The levels of a build and of compression are no features. */
const otherLevels = /^(?:agentFeature|firstFeature|compression|gzip|smallMem)Level$/;

/** Tests and the simulator play clusters of given levels, and the migrations know those of old releases. */
export function mayKnowOldLevels(filename) {
  const path = /.*\/packages\/([a-z]+\/(?:src|page)\/.*)/.exec(filename)?.[1];
  return path === undefined || /\.test\.|\/testing[/.]|^sim\/|\/old-data\//.test(path);
}

export const noBareLevelsRule = {
  create(context) {
    if (mayKnowOldLevels(context.filename)) return {};
    const report = (node, fault) => context.report({ node, message: `${fault}: ${advice}` });
    const checkName = (node) => {
      if (/[lL]evel\d/.test(node.name) && !releasedNames.has(node.name)) report(node, `${node.name} is named after a level`);
    };
    return {
      BinaryExpression(node) {
        if (!comparisons.has(node.operator)) return;
        if (isLevelAndNumber(node.left, node.right) || isLevelAndNumber(node.right, node.left))
          report(node, "a level is compared with a number");
      },
      MemberExpression(node) {
        if (nameOf(node) === "level" && /^[A-Z]/.test(nameOf(node.object))) report(node, "an event's level stands for a feature");
      },
      VariableDeclarator(node) {
        const name = nameOf(node.id);
        const isNumber = node.parent.kind === "const" && typeof node.init?.value === "number";
        if (isNumber && /^level$|Level$/.test(name) && !otherLevels.test(name))
          report(node, `the constant ${name} holds a level`);
      },
      Identifier: checkName,
      PrivateIdentifier: checkName,
    };
  },
};

function isLevelAndNumber(level, number) {
  if (typeof number.value !== "number") return false;
  const name = nameOf(level);
  if (/(?:feature|agent|cluster)Level(?:Of)?$|^levelFor$/i.test(name)) return true;
  // Alerts and fences have levels too, which are compared with 0, 1 and 2.
  return /level(?:Of)?$/i.test(name) && number.value > 2;
}

/** The last name of an expression: `level` for `(await read())?.level ?? 0`. */
function nameOf(node) {
  switch (node.type) {
    case "MemberExpression":
      return nameOf(node.property);
    case "CallExpression":
      return nameOf(node.callee);
    case "LogicalExpression":
      return nameOf(node.left);
    case "AwaitExpression":
      return nameOf(node.argument);
    case "ChainExpression":
    case "TSNonNullExpression":
      return nameOf(node.expression);
    default:
      return node.name ?? "";
  }
}
