/** Lint rules against habits that make code need a second reading: "Code that is read once" in CONTRIBUTING.md. */

/** The expression inside any casts. */
function withoutCasts(expression) {
  const isCast = ["TSAsExpression", "TSSatisfiesExpression", "TSNonNullExpression"].includes(expression.type);
  return isCast ? withoutCasts(expression.expression) : expression;
}

/** Whether the expression writes out several values in an array, as `[x, y]`, `isNew ? [x, y] : old` and `[x, y].map(read)` do. */
function listsValues(written) {
  const expression = withoutCasts(written);
  switch (expression.type) {
    case "ArrayExpression":
      // The length of `[...things]` is not known, so taking it apart is a real use of an array.
      return expression.elements.length > 1 && expression.elements.every((element) => element?.type !== "SpreadElement");
    case "ConditionalExpression":
      return listsValues(expression.consequent) || listsValues(expression.alternate);
    case "CallExpression":
      return expression.callee.property?.name === "map" && listsValues(expression.callee.object);
    default:
      return false;
  }
}

export const oneValueAStatementRule = {
  create(context) {
    const check = (node, target, value) => {
      if (target.type !== "ArrayPattern" || value === null || !listsValues(value)) return;
      context.report({ node, message: "several values are assigned through an array: write one statement for each value" });
    };
    return {
      VariableDeclarator: (node) => check(node, node.id, node.init),
      AssignmentExpression: (node) => check(node, node.left, node.right),
    };
  },
};
