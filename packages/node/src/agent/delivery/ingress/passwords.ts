/** The passwords of a route, in the form in which proxies get them (HTTP's Basic scheme, RFC 7617). */
import { hash, randomBytes } from "node:crypto";

/** Visitors cannot know the salt, so the time that a comparison of digests takes tells them nothing. */
export interface Credentials {
  readonly salt: string;
  readonly digests: readonly string[];
}

const usersMax = 100;
/** What htpasswd writes. */
const passwordHash = /^(?:\$(?:2[abxy]?|apr1|[156]|y|argon2\w+)\$|\{SHA\})/;

/** `token`: the Base64 after "Basic" in the header Authorization. */
export const digestOfToken = (token: string, salt: string): string =>
  hash("sha256", token.replace(/=+$/, "") + salt).toUpperCase();

/** A fault never quotes the secret. */
export function parseCredentials(text: string, salt = randomBytes(16).toString("hex")): Credentials | { readonly fault: string } {
  const digests = new Array<string>();
  for (const [at, line] of text.split(/\r?\n/).entries()) {
    if (line.trim() === "" || line.startsWith("#")) continue;
    const password = /^[^:]+:(.+)$/.exec(line)?.[1];
    if (password === undefined) return { fault: `line ${at + 1} is not USER:PASSWORD` };
    // Taken as it is, the hash would be the password.
    if (passwordHash.test(password)) return { fault: `line ${at + 1} has a hash; write the password itself` };
    digests.push(digestOfToken(Buffer.from(line).toString("base64"), salt));
  }
  if (digests.length === 0) return { fault: "it has no line USER:PASSWORD" };
  return digests.length > usersMax ? { fault: `it has more than ${usersMax} users` } : { salt, digests };
}
