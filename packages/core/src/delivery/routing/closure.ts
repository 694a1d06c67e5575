/** How an entrance's report says that it lacks a route's passwords, or takes a hash for one. */

/** Agents of 0.7.0 send the same words. */
export const formatClosure = (path: string, fault: string): string =>
  `the routes with the passwords ${path} are closed: ${fault}`;

/** The fault of this secret. It ends at the next semicolon, because what follows may be about another tenant. */
export const findClosure = (message: string, path: string): string | undefined =>
  message.split(formatClosure(path, ""))[1]?.split("; ", 1)[0];

const linesMax = 5;
const plainHashesOf = (path: string): string => `in the secret ${path}, what looks like a hash counts as the password itself: `;

/** `lines` are numbers of the secret's lines. */
export function formatPlainHashes(path: string, lines: readonly number[]): string {
  const more = lines.length > linesMax ? " and more" : "";
  return `${plainHashesOf(path)}${lines.length === 1 ? "line" : "lines"} ${lines.slice(0, linesMax).join(", ")}${more}`;
}

/** The lines of this secret, such as "lines 2, 5". */
export const findPlainHashes = (message: string, path: string): string | undefined =>
  message.split(plainHashesOf(path))[1]?.split("; ", 1)[0];
