import { spawnSync } from "node:child_process";

/** A bare Debian has no OpenSSH, and `npm test` has to pass there. */
export const hasKeygen = spawnSync("ssh-keygen", ["-?"]).error === undefined;
