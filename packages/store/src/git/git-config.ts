/** A repository's `config`, as far as git's plain form goes: sections, keys, values. Included files are not read. */

/** By "section.key" or "section.sub.key"; section and key in lower case. Of a key that is given twice the last value counts. */
export function parseGitConfig(text: string): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  let section = "";
  for (const line of text.split("\n")) {
    const head = /^\s*\[\s*([\w.-]+)(?:\s+"((?:[^"\\]|\\.)*)")?\s*\](.*)$/.exec(line);
    if (head !== null) section = `${head[1]?.toLowerCase()}.${head[2] === undefined ? "" : `${head[2]}.`}`;
    const entry = /^\s*([a-z][\w-]*)\s*(?:=\s*(.*)|[#;].*)?$/i.exec(head?.[3] ?? line);
    if (entry !== null) values.set(`${section}${entry[1]?.toLowerCase()}`, parseValue(entry[2]));
  }
  return values;
}

/** A key alone says yes. What follows a # or ; outside of quotes is a comment. */
const parseValue = (text = "true"): string =>
  [...text.matchAll(/"((?:[^"\\]|\\.)*)"|([^"#;]+)|([#;]).*/g)]
    .map(([, quoted, plain]) => quoted?.replaceAll(/\\(.)/g, "$1") ?? plain ?? "")
    .join("")
    .trim();

export const isYes = (value: string | undefined): boolean => /^(?:true|yes|on|[1-9]\d*)$/i.test(value ?? "");
