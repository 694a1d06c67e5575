/**
 * Gives a shell script its values where arguments cannot: the script is stored, is sent as text, or is part of another.
 * The script asks for each value with a line that is valid shell:
 *
 *     : "${name?}" "${other?}"    becomes assignments of these variables
 *     set -- "${name?}"           makes a list of words the arguments
 *     eval "${name?}"             becomes commands that the caller has rendered. Only these are not quoted
 */
import { quoted } from "../text/shell-quote.ts";

/** A boolean is "1" or empty. A list is joined by spaces in a variable, and by line breaks as commands. */
type Value = string | number | boolean | readonly string[];

/** Throws unless the script asks for exactly these values. */
export function fillScript(script: string, values: Readonly<Record<string, Value>>): string {
  const unused = new Set(Object.keys(values));
  const fillLine = (_line: string, indent: string, verb: string, names: string): string => {
    const statements = [...names.matchAll(/\w+/g)].map(([name]) => {
      const value = values[name];
      if (value === undefined) throw new Error(`a script asks for ${name}, which it was not given`);
      unused.delete(name);
      return renderStatement(verb, name, toWords(value));
    });
    return statements.map((statement) => (statement === "" ? "" : `${indent}${statement}\n`)).join("");
  };
  const filled = script.replaceAll(/^( *)(:|set --|eval)((?: "\$\{\w+\?\}")+)\n/gm, fillLine);
  if (unused.size > 0) throw new Error(`a script does not ask for ${[...unused].join(", ")}`);
  return filled;
}

function toWords(value: Value): readonly string[] {
  if (typeof value === "boolean") return value ? ["1"] : [];
  return typeof value === "object" ? value : [String(value)];
}

function renderStatement(verb: string, name: string, words: readonly string[]): string {
  if (verb === "eval") return words.join("\n").replace(/\n$/, "");
  if (verb === "set --") return [verb, ...words.map(quoted)].join(" ");
  return `${name}=${quoted(words.join(" "))}`;
}
