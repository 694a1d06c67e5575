/** The guide to a database's password and major version, typed as it stands, on one rented server. The steps build on each other. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { hasRegistry } from "@aether/node/internal/testing/image-registry";
import { exit } from "../base/terminal/failure.ts";
import { Bindings, readPage } from "../testing/page.ts";
import { eventually } from "./testing/rented/compose-cluster.ts";
import { buildImages, serveImages } from "./testing/rented/registry.ts";
import { rentedObstacle, RentedServers } from "./testing/rented/servers.ts";

const guide = readFileSync(join(import.meta.dirname, "../../../../docs/guides/storage/database-care.md"), "utf8");
const blockOf = (language: string): string => guide.split(`\`\`\`${language}\n`)[1]?.split("```")[0] ?? "";
const between = (from: string, to: string): string => guide.slice(guide.indexOf(from), guide.indexOf(to));

const web = `  web:
    image: example/gallery:1
    command: [sleep, "86400"]
    stop_signal: SIGKILL
    healthcheck: { disable: true }
    environment:
      DATABASE_URL: postgres://postgres:\${DB_PASS}@db/postgres
    depends_on: [db]
`;
const firstFile = `name: shop\n${blockOf("yaml").replace("services:\n", `services:\n${web}`)}`;
const edits = [...blockOf("diff").matchAll(/^-(.*\n)\+(.*\n)/gm)];
const upgradedFile = edits.reduce((text, [, before = "", after = ""]) => text.replace(before, after), firstFile);

let rented: RentedServers;

const deploy = (code = 0): Promise<string> => rented.aether("deploy compose.yaml --wait", code, rented.operator.folder);
const readStartTime = async (): Promise<string | undefined> =>
  (await rented.aether("exec shop/db -- cat /proc/1/stat")).split(" ")[21];

async function queryAsClient(sql: string): Promise<string> {
  const { stdout } = await rented.operator.succeed("exec", "shop/web", "--", "sh", "-c", 'psql -Atc "$0" "$DATABASE_URL"', sql);
  return stdout.trim();
}

/** Resolves with all that the section's commands have printed as errors. */
async function type(section: string): Promise<string> {
  const { node, command, folder, home, env } = rented.operator;
  const options = { cwd: folder, env: { PATH: process.env["PATH"], HOME: folder, AETHER_HOME: home, ...env } };
  const commands = readPage(section);
  expect(commands).not.toEqual([]);
  let errors = "";
  for (const { text, prints } of commands) {
    const script = `aether() { ${quoted(node)} ${quoted(command)} "$@"; }; exec </dev/null; ${text}`;
    const { stdout, stderr } = await promisify(execFile)("bash", ["-c", script], options);
    expect(new Bindings(guide).firstMissing(prints ?? [], stdout.split("\n").slice(0, -1)), stdout).toBeNull();
    errors += stderr;
  }
  return errors;
}

async function deployOn(engine: "podman" | "docker"): Promise<void> {
  const images = await buildImages();
  rented = await RentedServers.rentBare([{ name: "alpha", engine, diskGiB: 40 }]);
  await serveImages(rented, images, ["alpha"]);
  await rented.aether(`cluster init ${rented.operator.file} --host admin@192.0.2.11`);
  await rented.aether(`cluster bootstrap --config ${rented.operator.file}`);
  rented.writeFile("compose.yaml", firstFile);
  rented.writeFile(".env", "DB_PASS=first-password\n");
  await deploy();
  await eventually(() => queryAsClient("create table notes as select 'kept' as note"));
  await eventually(() => rented.aether("database show shop/db.0.data"));
}

describe.skipIf(rentedObstacle() !== null || !hasRegistry()).for(["podman", "docker"] as const)(
  "under %s",
  { timeout: 600_000 },
  (engine) => {
    beforeAll(() => deployOn(engine), 900_000);
    afterAll(() => rented.close(), 120_000);

    it("a new password in .env or in the secret alone leads to the command", async () => {
      const file = rented.writeFile(".env", "DB_PASS=second-password\n");
      expect(await deploy(exit.rejected)).toMatch(/aether database password (?:shop\/)?db -/);
      expect(await rented.aether(`secret set shop/DB_PASS @${file}`, exit.rejected)).toContain("aether database password");
      rented.writeFile(".env", "DB_PASS=first-password\n");
    });

    it("the password changes without a restart of the database, and outlasts the earlier .env", async () => {
      const startedAt = await readStartTime();
      await type(between("## Change the password", "## Upgrade"));
      expect(await queryAsClient("select note from notes")).toBe("kept");
      await deploy();
      const password = (await rented.operator.succeed("secret", "get", "shop/DB_PASS")).stdout.trim();
      expect(await rented.aether("exec shop/web -- env")).toContain(`:${password}@`);
      expect(password).toMatch(/^\w{40}$/);
      expect(await rented.aether("logs shop/db")).not.toContain(password);
      expect(await readStartTime()).toBe(startedAt);
    });

    it("another major version, or another data folder, is refused while the database runs on", async () => {
      const startedAt = await readStartTime();
      rented.writeFile("compose.yaml", firstFile.replace("postgres:15", "postgres:18"));
      expect(await deploy(exit.failed)).toContain(blockOf("text").trim());
      rented.writeFile("compose.yaml", firstFile.replace("      POSTGRES_", "      PGDATA: /var/lib/postgresql/data/pg\n$&"));
      expect(await deploy(exit.failed)).toContain("would start an empty database in /var/lib/postgresql/data/pg");
      expect(await readStartTime()).toBe(startedAt);
      expect(await rented.lab.on("alpha", `${engine} ps --all`)).not.toContain("beside");
    });

    it("the upgrade keeps the rows and the password", async () => {
      await type(between("1. Stop all", "2. Change the image"));
      rented.writeFile("compose.yaml", upgradedFile);
      const errors = await type(between("3. Deploy", "### Go back"));
      expect(errors.match(/ERROR: .*/g)).toEqual([
        expect.stringContaining("cannot be dropped"),
        expect.stringContaining("already exists"),
      ]);
      expect(await queryAsClient("select note, left(version(), 13) from notes")).toBe("kept|PostgreSQL 18");
    });

    it("the earlier version comes back with its data", async () => {
      rented.writeFile("compose.yaml", firstFile);
      await type(between("### Go back", "## What is refused"));
      expect(await eventually(() => queryAsClient("select note, left(version(), 13) from notes"))).toBe("kept|PostgreSQL 15");
    });
  },
);
