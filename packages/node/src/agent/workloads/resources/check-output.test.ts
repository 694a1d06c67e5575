import { expect, it } from "vitest";
import { redactedExcerpt, redactedLines } from "./check-output.ts";

const secret = 'pä55/w"rd+7Kq2xZ9mT4';
const base64 = (text: string): string => Buffer.from(text).toString("base64");

it("output becomes one short line of plain text", () => {
  expect(redactedExcerpt("\u001B[31mno\u001B[0m\r\n\tdata\u202Ebase\0", [])).toBe("no database");
  expect(redactedExcerpt(`a${"x".repeat(5_000)}z`, [])).toBe(`a${"x".repeat(79)}…${"x".repeat(119)}z`);
});

it.each([
  ["as it is", secret, secret],
  ["that is short", "x7", "x7"],
  ["cut short by the program", secret, secret.slice(0, 12)],
  ["in a URL", secret, encodeURIComponent(secret)],
  ["in JSON", secret, JSON.stringify(secret).slice(1, -1)],
  ["in hex", secret, Buffer.from(secret).toString("hex")],
  ["of which one line is printed", "first line\nk3y", "k3y"],
])("a secret %s is hidden", (_how, value, printed) => {
  expect(redactedExcerpt(`denied for ${printed} at db`, [value])).toBe("denied for *** at db");
});

it.each(["a:", "ab:", "abc:"])("a secret in Basic authentication after %s is hidden", (user) => {
  const userChars = Math.ceil((user.length * 4) / 3);
  expect(redactedExcerpt(base64(user + secret), [secret])).toMatch(new RegExp(`^.{${userChars}}\\*{3}.?=*$`));
});

it("a very short value is hidden as a word, and leaves other words whole", () => {
  const lines = ["mongodb: connect ECONNREFUSED 127.0.0.1:27017", "shell has crashed with DEBUG=1", "db is down, says sh"];
  expect(redactedLines(lines, ["1", "db", "sh"], 200)).toEqual([
    "mongodb: connect ECONNREFUSED 127.0.0.1:27017",
    "shell has crashed with DEBUG=***",
    "*** is down, says ***",
  ]);
  expect(redactedExcerpt("mysql -proot", ["root"])).toBe("mysql -p***");
});

it("a secret that a cut divides is hidden", () => {
  const head = "-".repeat(77);
  const tail = "-".repeat(117);
  expect(redactedExcerpt(`${head}${secret} ${secret}${tail}`, [secret])).toBe(`${head}***…***${tail}`);
});
