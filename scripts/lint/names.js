/**
 * People read and type names, such as `shop/db.0.data`. An id, such as `db.0.data`, is ambiguous once two applications have a `db`.
 * No later step names the ids in a text, so this rule refuses an id after the word "volume" and in a command that a text suggests.
 */
import { kindOfNextWord } from "../../packages/core/src/workloads/names/words.ts";

const wordsForPeople = /\/packages\/(?:core|cli|node)\/src\//;

/** The files in which an id is right, by the reason. */
const exceptions = {
  "a test": /\.test\.ts$|\/testing\//,
  "an agent knows only ids": /\/node\/src\/agent\/|\/cli\/src\/cluster\/agent\/leave\.ts$/,
  "the lowest domain cannot read names": /\/core\/src\/cluster\//,
  "keys and assertions are not for users": /\/state\.ts$/,
  "a standalone volume's id is its name": /\/storage\/volume\/(?:create|attach|detach|grow)\.ts$/,
  "a file's own words have no ids": /\/compose\/convert\/|\/workloads\/spec\//,
};

const idWords = new Set(["id", "volume", "workload", "service", "instance", "deployment"]);

/** In the API's answers, the `name` of a workload, an instance or a service is its id too. */
function isId(written) {
  const node = written.type === "ChainExpression" ? written.expression : written;
  if (node.type === "Identifier") return idWords.has(node.name);
  if (node.type !== "MemberExpression") return false;
  return (
    idWords.has(node.property.name) || (node.property.name === "name" && /^(?:workload|instance|service)$/.test(node.object.name))
  );
}

function isPlaceOfName(textBefore) {
  return /\bvolume $/.test(textBefore) || kindOfNextWord(textBefore) !== undefined;
}

export const namesNotIdsRule = {
  create(context) {
    const isExcepted = Object.values(exceptions).some((pattern) => pattern.test(context.filename));
    if (isExcepted || !wordsForPeople.test(context.filename)) return {};
    return {
      TemplateLiteral({ expressions, quasis }) {
        for (const [at, node] of expressions.entries()) {
          if (!isId(node) || !isPlaceOfName(quasis[at].value.raw)) continue;
          context.report({
            node,
            message: "people read names, not ids: use nameOfVolume, nameOfWorkload or an answer's fullName",
          });
        }
      },
    };
  },
};
