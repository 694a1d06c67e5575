/**
 * HAProxy percent-encodes the control characters of a body that comes from a map, and any other body would take a reload for each release.
 * So a page is rewritten as one line that browsers show in the same way.
 */

/** In Base64 it must fit into one command in HAProxy's smallest buffer. */
const rewrittenBytesMax = 14_000;
const sensitiveElement = /(<(script|pre|textarea)\b[^<>]{0,500}>)([^]*?)(?=<\/\2|$)/gi;

export function toOneLine(html: string): string {
  const rewritten = withSpaces(
    html.replaceAll("\r\n", "\n").replaceAll(sensitiveElement, (_element, tag: string, name: string, content: string) => {
      // U+2028 ends a line of JavaScript, and so its comment or statement.
      if (name.toLowerCase() === "script") return tag + content.replaceAll("\n", "\u2028");
      return tag + content.replaceAll("\n", "&#10;").replaceAll("\t", "&#9;");
    }),
  );
  return Buffer.byteLength(rewritten) <= rewrittenBytesMax ? rewritten : withSpaces(html);
}

const withSpaces = (text: string): string => text.replaceAll(/\p{Cc}/gu, " ");
