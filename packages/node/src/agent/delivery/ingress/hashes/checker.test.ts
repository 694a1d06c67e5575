import { expect, it } from "vitest";
import { parseCredentials, type Credentials } from "../passwords.ts";
import { hashed } from "../testing/hashes.ts";
import { HashChecker, waitingPerAddressMax } from "./checker.ts";

const { bcrypt, apache } = hashed;
const checker = new HashChecker();
const read = (text: string) => parseCredentials(text) as Credentials;
const check = (credentials: Credentials, pair: string, address = "192.0.2.1") =>
  checker.check(credentials, Buffer.from(pair).toString("base64"), address);

it.each<readonly [string, string]>([
  ...Object.values(hashed).map(({ hash, password }) => [`ann:${hash}`, password] as const),
  [`ann:${apache.hash.split("$").join("$$")}`, apache.password],
  [`ann:${apache.hash}:a comment`, apache.password],
  [`\tann ${bcrypt.hash} `, bcrypt.password],
  [`ann ${btoa(bcrypt.hash)}`, bcrypt.password],
])("the line %s admits only its user with the password", async (line, password) => {
  const credentials = read(line);
  const pairs = [`ann:${password}`, `ann:${password}x`, "ann:", `bob:${password}`, line];
  expect(await Promise.all(pairs.map(async (pair) => check(credentials, pair)))).toEqual([
    "right",
    "wrong",
    "wrong",
    "wrong",
    "wrong",
  ]);
  expect(credentials.digests).toEqual([]);
});

it.each([
  "$2y$05$short",
  "$6$salt$hash",
  "$argon2id$v=19$x",
  bcrypt.hash.replace("05", "15"),
  `${apache.hash},bob:${apache.hash}`,
])("%s is neither a hash that can be checked nor a password", (hash) =>
  expect(parseCredentials(`ann:${hash}`)).toEqual({
    fault: expect.stringContaining("line 1 has what looks like a hash") as string,
  }),
);

it("a flood of guesses holds up neither known visitors nor another site", async () => {
  const flooded = read(`ann:${bcrypt.hash}`);
  await check(flooded, `ann:${bcrypt.password}`);
  const guesses = Array.from({ length: waitingPerAddressMax }, async (_, guess) => check(flooded, `ann:${guess}`));
  expect(check(flooded, "ann:one more")).toBe("busy");
  expect(check(flooded, `ann:${bcrypt.password}`)).toBe("right");
  const fromElsewhere = check(flooded, "ann:typo", "192.0.2.2");
  const atOtherSite = check(read(`bob:${apache.hash}`), `bob:${apache.password}`);
  expect(await Promise.race([Promise.all(guesses), Promise.resolve(atOtherSite)])).toBe("right");
  expect(await fromElsewhere).toBe("wrong");
});
