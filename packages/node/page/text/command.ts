/** Command lines that do what a button does. packages/cli's test of the page's commands parses each use of {@link aether}. */
import { shellWord } from "./words.ts";

type Value = string | number | boolean | null | undefined | readonly string[];

/**
 * A line for a shell, with every value quoted: aether`node drain ${name} --reason ${reason}`. A flag whose value is empty is left out, and
 * a flag with a list is repeated. `--force?${isForced}` is a switch.
 */
export function aether(parts: TemplateStringsArray, ...values: readonly Value[]): string {
  const pieces = parts.map((part, at) => {
    if (at === values.length) return part;
    const [, before = part, flag, mark] = /^(.*) (--[a-z-]+)([ ?])$/s.exec(part) ?? [];
    const words = [values[at]].flat().flatMap((value) => (value == null || value === "" || value === false ? [] : String(value)));
    if (flag === undefined) return words.length === 0 ? part.replace(/ $/, "") : part + words.map(shellWord).join(" ");
    // A value that begins with a dash would be read as a flag.
    const uses = words.map((word) => (mark === "?" ? flag : `${flag}${word.startsWith("-") ? "=" : " "}${shellWord(word)}`));
    return [before, ...uses].join(" ");
  });
  return `aether ${pieces.join("")}`;
}
