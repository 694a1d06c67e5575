import { expect, it } from "vitest";
import { parseBlueprint } from "./parse.ts";

const policy = '[backup]\nrepository = "/mnt/backups"\npassword = "${secrets:restic}"\nkeep_daily = 7\n';
const rest = `[[volumes]]
name = "uploads"
size = "1GiB"
[[services]]
name = "web"
command = "web"
volumes = [{ name = "uploads", path = "uploads" }]
[[services]]
name = "reader"
command = "reader"
volumes = [{ name = "uploads", path = "uploads", access = "read-only" }]
[[services]]
name = "front"
command = "front"
[[services]]
name = "db"
command = "db"
volumes = [{ name = "data", path = "data", size = "1GiB" }]
backup = { keep_daily = 30 }
`;
const parse = (text: string) => parseBlueprint(`name = "shop"\n${text}`, { env: {}, isFile: () => false, readText: () => "" });

function readPolicies(text: string) {
  const parsed = parse(text);
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  return Object.fromEntries(parsed.ok.services.map(({ name, workload }) => [name, workload.file.backup]));
}

it("the backup policy at the top goes to each service that writes to a volume, whose own keys win", () => {
  const common = { repository: "/mnt/backups", password: "${secrets:restic}", keep_daily: 7 };
  expect(readPolicies(policy + rest)).toEqual({ web: common, db: { ...common, keep_daily: 30 } });
});

it("a volume of the application leaves a folder out of that policy", () => {
  const text = policy + rest.replace('size = "1GiB"\n', 'size = "1GiB"\nbackup = { exclude = ["uploads/cache"] }\n');
  expect(readPolicies(text)["web"]).toMatchObject({ repository: "/mnt/backups", exclude: ["uploads/cache"] });
});

it.each([
  ['before = "dump"', "backup.before", /belongs to one service/],
  ['schedule = "sometimes"', "backup.schedule", /schedule/],
  ["keep_dayly = 7", "backup.keep_dayly", /keep_dayly/],
])("%s is refused once, where it is written", (line, key, message) => {
  expect(parse(`${policy}${line}\n${rest}`)).toMatchObject({
    errors: [{ line: 6, key, message: expect.stringMatching(message) }],
  });
});
