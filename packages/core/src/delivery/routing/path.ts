/** Requests match a route's path by spelling, so it must be spelled as clients send it (RFC 3986, 6.2.2). */

export const withUpperEscapes = (path: string): string => path.replaceAll(/%[\da-f]{2}/gi, (escape) => escape.toUpperCase());

export function pathFault(path: string): { readonly message: string; readonly hint: string } | undefined {
  if (/\/(?:\.|%2e){1,2}(?:\/|$)/i.test(path))
    return { message: "the path has a segment . or .., which clients do not send", hint: "write the path that it leads to" };
  return /%(?![\dA-F]{2})/.test(path)
    ? { message: "the path has a % without two upper-case hex digits", hint: "write %25 for the sign itself" }
    : undefined;
}
