import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { expect, it, onTestFinished } from "vitest";
import type { BesideRequest } from "../../workloads/runtime/beside.ts";
import { disposeTask, taskOf } from "../../workloads/runtime/testing/task.ts";
import type { DatabasePorts } from "./ports.ts";
import { canOpen, checkRelease, parseVersion } from "./release-check.ts";

const mariadb = (version: string): string =>
  `mariadbd  Ver ${version}.6-MariaDB-0+deb12u1 for debian-linux-gnu on x86_64 (Debian 12)`;
const mysql = (version: string): string =>
  `/usr/sbin/mysqld  Ver ${version}.3 for Linux on x86_64 (MySQL Community Server - GPL)`;

it.for([
  ["postgres (PostgreSQL) 15.14 (Debian 15.14-1.pgdg13+1)", "postgresql", "15", true],
  ["postgres (PostgreSQL) 18beta1", "postgresql", "15", false],
  ["postgres (PostgreSQL) 13.2", "postgresql", "15", false],
  [mariadb("10.11"), "mariadb", "10.6", true],
  [mariadb("10.11"), "mariadb", "10.11", true],
  [mariadb("10.6"), "mariadb", "10.11", false],
  [mariadb("11.4"), "mysql", "8.4", false],
  [mysql("8.4"), "mysql", "8.0", true],
  [mysql("8.0"), "mysql", "8.4", false],
] as const)("%s, on the data of %s %s: %s", ([answer, engine, version, opens]) => {
  expect(canOpen(parseVersion(answer) ?? expect.unreachable(), { engine, version })).toBe(opens);
});

/** Resolves with the refusal of a release, or null. Each release has its version as its command, and the data is of MySQL 8.4. */
async function check(present: string, next: string): Promise<string | null> {
  const volumes = [{ name: "data", path: "/var/lib/mysql", sizeBytes: 0, driver: "folder" }] as const;
  const task = taskOf({ kind: "container", command: [present], volumes });
  onTestFinished(() => disposeTask(task));
  const firstPage = Buffer.alloc(12);
  firstPage.writeUInt32BE(80_403, 8);
  mkdirSync(task.folder, { recursive: true });
  writeFileSync(join(task.folder, "mysql.ibd"), firstPage);
  const openBeside = async ({ service }: BesideRequest) => ({
    exec: async () => ({
      stdin: new PassThrough(),
      stdout: Readable.from([`\n${mysql(service.template.command[0] ?? "")}\n`]),
      stderr: Readable.from([]),
    }),
    close: async () => undefined,
  });
  const ports = { launcher: { runs: () => true }, environmentOf: async () => ({}), openBeside } as unknown as DatabasePorts;
  const mount = { task, name: "data", top: task.folder };
  return checkRelease(ports, mount, { ...task.template, command: [next] }, new AbortController().signal).then(() => null, String);
}

it("refuses no release for what the running one does too", async () => {
  expect(await check("8.4", "8.0")).toContain("MySQL 8.0 cannot open the data of MySQL 8.4");
  expect(await check("8.2", "8.3")).toBeNull();
});
