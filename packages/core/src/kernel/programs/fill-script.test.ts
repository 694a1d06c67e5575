import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { fillScript } from "./fill-script.ts";

const run = (script: string): string => execFileSync("sh", ["-c", script], { encoding: "utf8" });

it.each(["", "it's $(echo run) `echo run` $& \\ *", '\neval "${words?}"\n# kept\n'])("the text %j stays text", (text) => {
  const script = ': "${text?}"\nset -- "${words?}"\nprintf "<%s>" "$text" "$@"\n';
  expect(run(fillScript(script, { text, words: [text, "a b"] }))).toBe(`<${text}><${text}><a b>`);
});

it("commands take the place of their line, and none leave no line", () => {
  expect(fillScript('  eval "${some?}"\neval "${none?}"\nexit\n', { some: ["a", "b\n"], none: "" })).toBe("  a\nb\nexit\n");
});

it("a value that is missing or left over is an error", () => {
  expect(() => fillScript(': "${name?}"\n', {})).toThrow("asks for name");
  expect(() => fillScript("exit\n", { name: 1 })).toThrow("does not ask for name");
});
