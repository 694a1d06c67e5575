/** The rules for programs in other languages: docs/internals/programs.md. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isTest } from "./folders.js";

/** A loop, a `case` or a function of the shell; JavaScript; Perl; Lua. */
const programSigns = [
  /\b(?:for|while|until) [^]*[;\n]\s*do\s[^]*[;\n&]\s*done\b/,
  /\bcase \S.* in\s[^]*\besac\b/,
  /(?:^|[\s;])\w+\(\) [{(]\s/,
  /\brequire\(["']|\bprocess\.(?:argv|stdin|stdout|exit|getBuiltinModule\()/,
  /\bmy \(?[$@%]\w|^sub \w+ \{/m,
  /^\s*(?:local )?function [\w:.]+\(/m,
];

/** Each is common in a line of shell, and rare in prose and configurations. */
const shellLine =
  /^#!\/|^\s*(?:set -\w|(?:cd|echo|exec|export|mkdir|mv|printf|rm|systemctl|trap) |fi$)|"\$[@\w]|\$\(|>&2|>\/dev\/null/;
const shellLinesMax = 2;

function isProgram(text) {
  // A unit of systemd is a configuration, in which each command is one line.
  if (text.startsWith("[Unit]\n")) return false;
  return (
    programSigns.some((sign) => sign.test(text)) || text.split("\n").filter((line) => shellLine.test(line)).length > shellLinesMax
  );
}

function readText(node) {
  if (node?.type === "TemplateLiteral") return node.quasis.map(({ value }) => value.cooked ?? value.raw).join("VALUE");
  return typeof node?.value === "string" ? node.value : "";
}

export const noProgramsInStringsRule = {
  create(context) {
    if (isTest(context.filename) || !/packages\/(?!sim\/)[a-z]+\/(?:src|page)\//.test(context.filename)) return {};
    const check = (node, text) => {
      if (isProgram(text)) context.report({ node, message: "a program is a file of its own: see docs/internals/programs.md" });
    };
    return {
      Literal: (node) => check(node, readText(node)),
      TemplateLiteral: (node) => check(node, readText(node)),
      CallExpression(node) {
        const { object, property } = node.callee;
        if (property?.name === "join" && object.type === "ArrayExpression") check(node, object.elements.map(readText).join("\n"));
      },
    };
  },
};

/** `fillScript` throws for wrong names, but some scripts are filled only on a real host or in a guest. */
export const scriptValuesRule = {
  create(context) {
    if (isTest(context.filename)) return {};
    const embeddedPaths = new Map();
    const findPath = (node) => (node?.callee?.name === "embed" ? node.arguments[1].value : embeddedPaths.get(node?.name));
    return {
      VariableDeclarator({ id, init }) {
        if (init?.callee?.name === "embed") embeddedPaths.set(id.name, findPath(init));
      },
      CallExpression(node) {
        if (node.callee.name !== "fillScript") return;
        const [script, values] = node.arguments;
        const path = findPath(script);
        if (path === undefined) return;
        const source = readFileSync(join(dirname(context.filename), path), "utf8");
        const asked = new Set(source.match(/(?<="\$\{)\w+(?=\?\}")/g));
        const given = new Set(values.properties?.map(({ key }) => key?.name));
        const unmatched = [...asked, ...given].filter((name) => asked.has(name) !== given.has(name));
        if (unmatched.length > 0) context.report({ node, message: `${path} and this call differ in: ${unmatched.join(", ")}` });
      },
    };
  },
};
