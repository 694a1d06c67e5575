/** dist/client.d.ts: the client's own types, and those of the routes' schemas written out, so that it needs no other package. */
import { readFileSync } from "node:fs";
import * as Schema from "effect/Schema";
import * as AST from "effect/SchemaAST";
import { isCall } from "../packages/core/src/api/generate.ts";
import { EntryAnswer } from "../packages/core/src/api/log-routes.ts";
import { routeGroups } from "../packages/core/src/api/routes.ts";
import { reasons } from "../packages/core/src/kernel/command.ts";
import type { Route } from "../packages/core/src/kernel/route.ts";

const words: Partial<Record<AST.AST["_tag"], string>> = {
  String: "string",
  TemplateLiteral: "string",
  Number: "number",
  Boolean: "boolean",
  Null: "null",
  Undefined: "undefined",
  Never: "never",
  Unknown: "unknown",
  Any: "unknown",
  // A schema that holds itself.
  Suspend: "unknown",
};

function typeText(ast: AST.AST): string {
  if (AST.isLiteral(ast)) return JSON.stringify(ast.literal);
  if (AST.isUnion(ast)) return `(${[...new Set(ast.types.map(typeText))].join(" | ") || "never"})`;
  if (AST.isArrays(ast))
    return `(readonly [${[...ast.elements.map(typeText), ...ast.rest.map((item) => `...${typeText(item)}[]`)].join(", ")}])`;
  if (AST.isObjects(ast)) {
    const fields = ast.propertySignatures.map(
      ({ name, type }) => `readonly ${JSON.stringify(name)}${AST.isOptional(type) ? "?" : ""}: ${typeText(type)}`,
    );
    const others = ast.indexSignatures.map(({ type }) => ` & { readonly [key: string]: ${typeText(type)} }`);
    return `({ ${fields.join("; ")} }${others.join("")})`;
  }
  if (AST.isDeclaration(ast)) return ast === Schema.Uint8Array.ast ? "Uint8Array" : "unknown";
  const word = words[ast._tag];
  if (word === undefined) throw new Error(`the client's declarations have no type for a schema of the kind ${ast._tag}`);
  return word;
}

function operationText(key: string, { summary, params = {}, query = {}, payload, success }: Route): string {
  const path = Object.keys(params).map((name) => `${name}: string`);
  const encodedType = (schema: typeof payload): string =>
    schema === undefined ? "undefined" : typeText(AST.toEncoded(schema.ast));
  const body = encodedType(payload);
  const answer = encodedType(success);
  return `/** ${summary} */\n${key}: { path: [${path.join(", ")}]; query: ${typeText(Schema.Struct(query).ast)}; body: ${body}; answer: ${answer} };`;
}

export function clientDeclarations(): string {
  const groups = routeGroups.map(({ name, routes }) => {
    const calls = Object.entries(routes).filter(([, route]) => isCall(route));
    return `${name}: {\n${calls.map(([key, route]) => operationText(key, route)).join("\n")}\n};`;
  });
  const own = readFileSync(new URL("../packages/cli/src/base/context/client-types.ts", import.meta.url), "utf8");
  return [
    own.replaceAll(/^import .*\n/gm, "").replaceAll(/^export (?=type (?:Calls|Connect|IsAetherError|Pages) )/gm, ""),
    "export declare const connect: Connect;",
    "export declare const isAetherError: IsAetherError;",
    "export declare const pages: Pages;",
    `type Reason = ${typeText(Schema.Literals(Object.keys(reasons)).ast)};`,
    `type Entry = ${typeText(EntryAnswer.ast)};`,
    `interface Operations {\n${groups.join("\n")}\n}`,
    // Without it a file of declarations exports all that it declares.
    "export {};\n",
  ].join("\n");
}
