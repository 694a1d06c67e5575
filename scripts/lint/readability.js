/** Lint rules against habits that make code need a second reading: "Code that is read once" in CONTRIBUTING.md. */
import { releasedNames } from "./released-names.js";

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

/** Whether `side` is `other` with a part replaced by `wanted ?? part`, as `wanted ?? row.role` and `(own ?? row).role` are for `row.role`. */
function fallsBackTo(side, other, sourceCode) {
  if (side.type === "LogicalExpression" && side.operator === "??")
    return sourceCode.getText(side.right) === sourceCode.getText(other) || fallsBackTo(side.right, other, sourceCode);
  if (side.type !== "MemberExpression" || other.type !== "MemberExpression") return false;
  const isSameMember = sourceCode.getText(side.property) === sourceCode.getText(other.property);
  return isSameMember && fallsBackTo(side.object, other.object, sourceCode);
}

/** `(count ?? 0) === 0` passes, because a literal reads as the default that it is. */
export const noSelfComparisonRule = {
  create(context) {
    const check = (node, side, other) => {
      if (other.type === "Literal" || !fallsBackTo(side, other, context.sourceCode)) return;
      const message = 'a value is compared with itself to mean "any": write `wanted === undefined || value === wanted`';
      context.report({ node, message });
    };
    return {
      BinaryExpression(node) {
        if (node.operator !== "===" && node.operator !== "!==") return;
        check(node, node.left, node.right);
        check(node, node.right, node.left);
      },
    };
  },
};

/** Words of our own, each with the word that the field has for it. No declaration and no member may hold one. */
const fieldWords = new Map([
  ["say", "report"],
  ["said", "output"],
  ["look", "poll"],
  ["judge", "evaluate"],
  ["standing", "status"],
  ["sound", "healthy"],
  ["news", "notification"],
  ["sight", "observation"],
  ["trouble", "condition"],
  ["anew", "again"],
  ["wish", "desired"],
  ["surroundings", "environment"],
  ["textOf", "format"],
  ["refusalOf", "validate"],
]);

/** A member is read far from its declaration, so more words are refused there. */
const fieldWordsOfMembers = new Map([
  ...fieldWords,
  ["says", "reports"],
  ["tell", "notify"],
  ["tells", "notifies"],
  ["told", "notified"],
]);

/** The complaint about the first private word in a name, or null. To look something up, or to look back, is plain English. */
function complainOfWords(name, replacements) {
  const words = name.replace(/look(Up|Back)/i, "").split(/(?=[A-Z])/);
  const privateWord = [name, ...words.map((word) => word.toLowerCase())].find((word) => replacements.has(word));
  if (privateWord === undefined) return null;
  return `${name} holds the private word "${privateWord}": use a word of the field, such as "${replacements.get(privateWord)}"`;
}

const isOneLetter = (name) => /^[a-z]$/i.test(name);

/** Whether the expression begins with `Schema`, as `Schema.Boolean` and `Schema.Literal("logs")` do. */
function isSchema(expression) {
  if (expression.type === "CallExpression") return isSchema(expression.callee);
  if (expression.type === "MemberExpression") return isSchema(expression.object);
  return expression.type === "Identifier" && expression.name === "Schema";
}

/** Whether an object literal declares the fields of a schema. Any other literal only uses members that some type declares. */
function declaresFields({ parent, properties }) {
  if (parent.type === "CallExpression" && isSchema(parent.callee) && parent.callee.property?.name === "Struct") return true;
  const ownName = parent.key?.name ?? parent.id?.name ?? "";
  return /^fields$|Fields$/.test(ownName) || properties.some(({ value }) => value !== undefined && isSchema(value));
}

/** Whether a type literal only selects from a union, as the one in `Extract<Msg, { t: "vote" }>` does. */
function selectsFromUnion(literal) {
  const typeArguments = literal.parent;
  return ["Extract", "Exclude"].includes(typeArguments.parent?.typeName?.name) && typeArguments.params[1] === literal;
}

/** Calls `check(node, name)` for each member that a class, an interface, a type or a schema declares. A private name comes without its `#`. */
function onMembers(check) {
  const checkKeys = (members) => {
    for (const { key, computed } of members) {
      if (key && !computed) check(key, key.name ?? String(key.value));
    }
  };
  return {
    ClassBody: (node) => checkKeys(node.body),
    TSInterfaceBody: (node) => checkKeys(node.body),
    TSTypeLiteral(node) {
      if (!selectsFromUnion(node)) checkKeys(node.members);
    },
    ObjectExpression(node) {
      if (declaresFields(node)) checkKeys(node.properties);
    },
  };
}

/** Calls `check(node, name)` for each variable, function, class, interface and type. Names that a pattern takes from an object are members. */
function onDeclarations(check) {
  const checkId = ({ id }) => {
    if (id?.type === "Identifier") check(id, id.name);
  };
  return {
    VariableDeclarator: checkId,
    FunctionDeclaration: checkId,
    ClassDeclaration: checkId,
    TSInterfaceDeclaration: checkId,
    TSTypeAliasDeclaration: checkId,
  };
}

/**
 * Reports the complaints of one rule about the names in one file, except for the names that released-names.js lists for that file.
 * `isOfRule` chooses the listed names that this rule answers for. `finish` reports those that the file no longer needs.
 */
function makeNameReporter(context, isOfRule) {
  const listed = releasedNames
    .flatMap(({ names }) => Object.entries(names))
    .filter(([file]) => context.filename.endsWith(`/${file}`))
    .flatMap(([, names]) => names.filter(isOfRule));
  const unused = new Set(listed);
  return {
    report: (node, name, message) => {
      if (listed.includes(name)) unused.delete(name);
      else context.report({ node, message });
    },
    finish: (program) => {
      for (const name of unused) {
        context.report({
          node: program,
          message: `${name} is no longer declared here: remove or move its entry in scripts/lint/released-names.js`,
        });
      }
    },
  };
}

export const noOneLetterMembersRule = {
  create(context) {
    const { report, finish } = makeNameReporter(context, isOneLetter);
    const check = (node, name) => {
      if (isOneLetter(name)) report(node, name, `the member ${name} has one letter: name it with a whole noun`);
    };
    return { ...onMembers(check), "Program:exit": finish };
  },
};

/** Members are checked everywhere. Other declarations are checked in the packages, except in tests, their supports and the adapters. */
export const noPrivateWordsRule = {
  create(context) {
    const { report, finish } = makeNameReporter(context, (name) => !isOneLetter(name));
    const checkAgainst = (replacements) => (node, name) => {
      const complaint = complainOfWords(name, replacements);
      if (complaint !== null) report(node, name, complaint);
    };
    const pathInPackages = /.*\/packages\/([a-z]+\/(?:src|page|bin)\/.*)/.exec(context.filename)?.[1];
    const checksDeclarations = pathInPackages !== undefined && !/\.test\.|\/testing[/.]/.test(pathInPackages);
    return {
      ...onMembers(checkAgainst(fieldWordsOfMembers)),
      ...(checksDeclarations && onDeclarations(checkAgainst(fieldWords))),
      "Program:exit": finish,
    };
  },
};
