/** Real clients for the tests of proxies. */
import { execFile, spawnSync } from "node:child_process";

export const isInstalled = (program: string): boolean => spawnSync(program, ["--version"]).error === undefined;

/** Resolves with all that it printed, however it ended. */
export const runClient = (program: string, args: readonly string[]): Promise<string> =>
  new Promise((resolve) => {
    execFile(program, args, { env: { PATH: process.env["PATH"] }, timeout: 25_000 }, (_error, out, err) => resolve(out + err));
  });

/** Every host and port of its URLs leads to this port of loopback. */
export const curl = (port: number, ...args: readonly string[]): Promise<string> =>
  runClient("curl", ["--disable", "--silent", "--connect-to", `::127.0.0.1:${port}`, ...args]);
