/** Real servers for restic on loopback: OpenSSH's sshd, and rclone as an S3 server. `npm run test:tools` gets them. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";

export interface Server {
  readonly port: number;
  stop(): void;
}

export const pathOf = (program: string): string | undefined =>
  `${process.env["PATH"]}:/usr/sbin`
    .split(":")
    .map((folder) => join(folder, program))
    .find(existsSync);

export const canMount = (): boolean => spawnSync("unshare", ["--mount", "true"]).status === 0;
export const canRunSshd = (): boolean => canMount() && pathOf("sshd") !== undefined && pathOf("ssh") !== undefined;

/** It has `serve s3` from release 1.65 on. */
export const canRunS3 = (): boolean =>
  spawnSync("rclone", ["serve", "s3", "--help"], { encoding: "utf8" }).stdout?.includes("--auth-key") ?? false;

export function makeSshKey(file: string): { readonly secret: string; readonly known: string } {
  execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", file]);
  return { secret: readFileSync(file, "utf8"), known: readFileSync(`${file}.pub`, "utf8").trim() };
}

/** It lets root in by the key `folder/user`, and has the key `folder/host`. Its user and its folder in /run exist only for it. */
export async function startSshd(folder: string, command = "internal-sftp"): Promise<Server> {
  writeFileSync(join(folder, "passwd"), "root:*:0:0::/:/bin/sh\nsshd:*:999:65534::/run/sshd:/usr/sbin/nologin\n");
  const settings = [
    `HostKey ${folder}/host`,
    `AuthorizedKeysFile ${folder}/user.pub`,
    "StrictModes no",
    `ForceCommand ${command}`,
  ];
  writeFileSync(
    join(folder, "sshd_config"),
    [...settings, "Subsystem sftp internal-sftp", "PasswordAuthentication no", ""].join("\n"),
  );
  const script =
    'mount --bind "$1/passwd" /etc/passwd && mount -t tmpfs none /run && mkdir /run/sshd && exec "$0" -i -f "$1/sshd_config"';
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    const words = ["--mount", "sh", "-c", script, pathOf("sshd") ?? "", folder];
    spawn("unshare", words, { stdio: [socket, socket, "ignore"] }).once("exit", () => socket.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { port: (server.address() as AddressInfo).port, stop: () => void server.close() };
}

/** After this time the server sees what a test has changed in its folder. With 0, rclone would keep a core busy. */
export const s3CacheMs = 100;

/** Its buckets are the folders of `folder`. */
export async function startS3(folder: string, accessKey: string, secretKey: string): Promise<Server> {
  mkdirSync(folder, { recursive: true });
  const words = [
    "serve",
    "s3",
    "--config",
    "/dev/null",
    "--addr",
    "127.0.0.1:0",
    "--dir-cache-time",
    `${s3CacheMs}ms`,
    "--auth-key",
    `${accessKey},${secretKey}`,
    folder,
  ];
  const child = spawn(pathOf("rclone") ?? "rclone", words, { env: { HOME: folder }, stdio: ["ignore", "ignore", "pipe"] });
  for await (const line of createInterface({ input: child.stderr })) {
    const port = /127\.0\.0\.1:(\d+)/.exec(line)?.[1];
    if (port === undefined) continue;
    setImmediate(() => child.stderr.resume());
    return { port: Number(port), stop: () => void child.kill("SIGKILL") };
  }
  throw new Error("rclone has ended without listening");
}
