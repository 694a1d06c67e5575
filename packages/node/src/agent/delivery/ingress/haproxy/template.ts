/** A list becomes lines, and `false` becomes nothing. */
type Value = string | number | false | readonly string[];

/**
 * The tag for a piece of haproxy.cfg. Backslashes are HAProxy's. The piece loses the indentation of its first line, and a value of several
 * lines is indented like the line that it stands in. A line that holds only an empty value is left out.
 */
export function cfg({ raw }: TemplateStringsArray, ...values: readonly Value[]): string {
  const margin = /^\n */.exec(raw[0] ?? "")?.[0] ?? "\n";
  const remaining = values.values();
  const lines = raw.join("\0").replaceAll(margin, "\n").trim().split("\n");
  return lines
    .flatMap((line) => {
      const text = line.trimStart();
      const filled = text.replaceAll("\0", () => formatValue(remaining.next().value!));
      return filled === "" && text !== "" ? [] : filled.replaceAll(/^(?=.)/gm, " ".repeat(line.length - text.length));
    })
    .join("\n");
}

function formatValue(value: Value): string {
  if (value === false) return "";
  return typeof value === "object" ? value.join("\n") : String(value);
}
