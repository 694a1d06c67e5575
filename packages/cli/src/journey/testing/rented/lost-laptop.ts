/** Steps in which a cluster on the hosts lab is managed from other computers than the one that made it. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { clusterFolder } from "../../../base/home/home.ts";
import { exit } from "../../../base/terminal/failure.ts";
import type { RentedServers } from "./servers.ts";

/** Another AETHER_HOME, with the lab's ssh. */
export interface Computer {
  readonly home: string;
  /** Resolves with all that it has printed. */
  aether(line: string, code?: number): Promise<string>;
}

export function newComputer({ operator }: RentedServers, name: string): Computer {
  const home = join(operator.folder, name);
  return {
    home,
    aether: async (line, code = exit.done) => {
      const { stdout, stderr, ...ended } = await operator.begin(line.split(" "), { AETHER_HOME: home }, operator.folder).ended;
      expect(ended.code, `${name}$ aether ${line}\n${stdout}${stderr}`).toBe(code);
      return stdout + stderr;
    },
  };
}

export function copyHome(rented: RentedServers, name: string): Computer {
  const copy = newComputer(rented, name);
  cpSync(rented.operator.home, copy.home, { recursive: true });
  return copy;
}

export async function attachByLogin(computer: Computer, login: string): Promise<void> {
  const [, name] = /now, as (\S+)/.exec(await computer.aether(`cluster attach --login ${login}`)) ?? [];
  expect(await computer.aether(`cluster history operator/${name}`)).toContain("CertificateRecorded");
}

/** `source` is the computer from which the secret was once copied. */
export async function attachBySecret(computer: Computer, source: Computer, cluster: string, endpoint: string): Promise<string> {
  const file = `${computer.home}-secret.txt`;
  const line = `cluster attach --secret-file ${file} --endpoint ${endpoint}`;
  writeFileSync(file, "the secret of another cluster");
  expect(await computer.aether(line, exit.rejected)).toContain("not the secret");
  const secret = readFileSync(clusterFolder(source.home, cluster).secret, "utf8").trim();
  writeFileSync(file, `\uFEFF${secret}\r\n`, "utf16le");
  return computer.aether(line);
}

/** Resolves with the path of a file that differs from the cluster in nothing. */
export async function exportClusterFile(computer: Computer): Promise<string> {
  const file = join(computer.home, "present.toml");
  writeFileSync(file, await computer.aether("cluster export"));
  expect(await computer.aether(`cluster apply ${file} --dry-run`)).toContain("has all that");
  return file;
}
