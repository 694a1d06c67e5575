/** The passwords of a route, in the form in which proxies get them (HTTP's Basic scheme, RFC 7617). */
import { hash, randomBytes } from "node:crypto";

/** Visitors cannot know the salt, so the time that a comparison of digests takes tells them nothing. */
export interface Credentials {
  readonly salt: string;
  readonly digests: readonly string[];
  /** The users whose passwords the secret does not tell. */
  readonly hashes?: readonly HashedUser[];
}

interface HashedUser {
  readonly user: string;
  readonly hash: string;
}

const usersMax = 100;
/** Caddy's bcrypt has the cost 14, and takes over a second. Each further step doubles that. */
const supportedHashes = [
  /^\$2[aby]\$(?:0[4-9]|1[0-4])\$[./A-Za-z0-9]{53}$/,
  /^\$(?:apr)?1\$[./A-Za-z0-9]{1,8}\$[./A-Za-z0-9]{22}$/,
  /^\{SHA\}[+/A-Za-z0-9]{27}=$/,
  /^\{SSHA\}[+/A-Za-z0-9]{28,128}={0,2}$/,
];
/**
 * Taken as a password, the text of such a hash would open the route. A real password may have one of these forms by chance, and must then
 * be given as a hash.
 */
const otherHashes = [
  // What htpasswd writes, also if it is damaged.
  /^(?:\$(?:2[abxy]?|apr1|[156]|y|argon2\w+)\$|\{SHA\})/,
  // DES crypt, of htpasswd -d. Its last character holds only four bits.
  /^[./A-Za-z0-9]{12}[.26AEIMQUYcgkosw](?::|$)/,
  // BSD's extended DES.
  /^_[./A-Za-z0-9]{19}(?::|$)/,
  // The schemes of LDAP and nginx.
  /^\{[A-Za-z][\w-]+\}\S/,
  // The schemes of crypt(3), also with each $ twice.
  /^\$\$?[\w,=-]+\$\S{20}/,
  // The realm and the digest of htdigest.
  /^[^:]+:[\da-f]{32}$/,
];

/** `token`: the Base64 after "Basic" in the header Authorization. */
export const digestOfToken = (token: string, salt: string): string =>
  hash("sha256", token.replace(/=+$/, "") + salt).toUpperCase();

/** A fault never quotes the secret. */
export function parseCredentials(text: string, salt = randomBytes(16).toString("hex")): Credentials | { readonly fault: string } {
  const digests = new Array<string>();
  const hashes = new Array<HashedUser>();
  for (const [at, line] of text.split(/\r?\n/).entries()) {
    if (line.trim() === "" || line.startsWith("#")) continue;
    const hashed = parseHashedUser(line);
    if (hashed !== undefined) {
      hashes.push(hashed);
      continue;
    }
    const password = /^[^:]+:(.+)$/.exec(line)?.[1];
    if (password === undefined) return { fault: `line ${at + 1} is not USER:PASSWORD, and has no hash that can be checked` };
    if (otherHashes.some((pattern) => pattern.test(password.trim())))
      return { fault: `line ${at + 1} has what looks like a hash, but is none of bcrypt (up to cost 14), MD5 crypt and SHA-1` };
    digests.push(digestOfToken(Buffer.from(line).toString("base64"), salt));
  }
  const users = digests.length + hashes.length;
  if (users === 0) return { fault: "it has no line USER:PASSWORD" };
  if (users > usersMax) return { fault: `it has more than ${usersMax} users` };
  return { salt, digests, ...(hashes.length > 0 && { hashes }) };
}

/** Reads htpasswd's USER:HASH or USER:HASH:COMMENT, and Caddy's USER HASH. Undefined: the line has no hash that can be checked. */
function parseHashedUser(line: string): HashedUser | undefined {
  const [, user = "", written = ""] = /^([^:]+):([^:]*)/.exec(line) ?? /^\s*(\S+)\s+(\S+)\s*$/.exec(line) ?? [];
  // Older Caddyfiles have bcrypt in Base64, and the labels of a Compose file have each $ twice.
  const plain = /^JDJ[A-Za-z0-9+/]{77}$/.test(written) ? atob(written) : written.trim().replaceAll("$$", "$");
  return supportedHashes.some((pattern) => pattern.test(plain)) ? { user: user.trim(), hash: plain } : undefined;
}
