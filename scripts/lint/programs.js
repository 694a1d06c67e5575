/** Notices a program in a string of the product. One or two command lines may stay there: docs/internals/programs.md. */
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
const shellLine = /^#!\/|^\s*(?:set -\w|(?:cd|echo|exec|export|mkdir|mv|printf|rm|systemctl|trap) |fi$)|"\$[@\w]|\$\(|>&2|>\/dev\/null/;
const shellLinesMax = 2;

function isProgram(text) {
  // A unit of systemd is a configuration, in which each command is one line.
  if (text.startsWith("[Unit]\n")) return false;
  return programSigns.some((sign) => sign.test(text)) || text.split("\n").filter((line) => shellLine.test(line)).length > shellLinesMax;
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
