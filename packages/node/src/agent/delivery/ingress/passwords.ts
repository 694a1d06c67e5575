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
/** What htpasswd writes. Release 0.7.0 took everything else for a password, so a longer list would close routes that work. */
const passwordHash = /^(?:\$(?:2[abxy]?|apr1|[156]|y|argon2\w+)\$|\{SHA\})/;
/** Caddy's bcrypt has the cost 14, and takes over a second. Each further step doubles that. */
const supportedHashes = [
  /^\$2[aby]\$(?:0[4-9]|1[0-4])\$[./A-Za-z0-9]{53}$/,
  /^\$(?:apr)?1\$[./A-Za-z0-9]{1,8}\$[./A-Za-z0-9]{22}$/,
  /^\{SHA\}[+/A-Za-z0-9]{27}=$/,
  /^\{SSHA\}[+/A-Za-z0-9]{28,128}={0,2}$/,
];
/** A password may have one of these forms by chance, and 0.7.0 has accepted them. So they stay passwords, and get a warning. */
const likelyHashes = [
  // DES crypt, of htpasswd -d. Its last character holds only four bits.
  /^[./A-Za-z0-9]{12}[.26AEIMQUYcgkosw](?::|$)/,
  // LDAP's schemes.
  /^\{[A-Za-z][\w-]+\}\S{13}/,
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
    const password = passwordOf(line);
    if (password === undefined) return { fault: `line ${at + 1} is not USER:PASSWORD, and has no hash that can be checked` };
    // Taken as it is, the hash would be the password.
    if (passwordHash.test(password))
      return { fault: `line ${at + 1} has a hash that is damaged, or is none of bcrypt (up to cost 14), MD5 and SHA-1` };
    digests.push(digestOfToken(Buffer.from(line).toString("base64"), salt));
  }
  const users = digests.length + hashes.length;
  if (users === 0) return { fault: "it has no line USER:PASSWORD" };
  if (users > usersMax) return { fault: `it has more than ${usersMax} users` };
  return { salt, digests, ...(hashes.length > 0 && { hashes }) };
}

/** The numbers of the lines that `parseCredentials` takes for plain passwords, although they look like hashes. */
export function listPlainHashes(text: string): readonly number[] {
  return text.split(/\r?\n/).flatMap((line, at) => {
    if (line.startsWith("#") || parseHashedUser(line) !== undefined) return [];
    const password = passwordOf(line)?.trim() ?? "";
    return likelyHashes.some((pattern) => pattern.test(password)) ? at + 1 : [];
  });
}

const passwordOf = (line: string): string | undefined => /^[^:]+:(.+)$/.exec(line)?.[1];

/** Reads htpasswd's USER:HASH or USER:HASH:COMMENT, and Caddy's USER HASH. Undefined: the line has no hash that can be checked. */
function parseHashedUser(line: string): HashedUser | undefined {
  const [, user = "", written = ""] = /^([^:]+):([^:]*)/.exec(line) ?? /^\s*(\S+)\s+(\S+)\s*$/.exec(line) ?? [];
  // Older Caddyfiles have bcrypt in Base64, and the labels of a Compose file have each $ twice.
  const plain = /^JDJ[A-Za-z0-9+/]{77}$/.test(written) ? atob(written) : written.trim().replaceAll("$$", "$");
  return supportedHashes.some((pattern) => pattern.test(plain)) ? { user: user.trim(), hash: plain } : undefined;
}
