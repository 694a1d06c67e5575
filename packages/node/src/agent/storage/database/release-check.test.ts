import { expect, it } from "vitest";
import { canOpen, parseVersion } from "./release-check.ts";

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
