/** How ssh and sftp reach a repository. They ignore the node's own configuration, keys and known hosts. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Repository } from "@aether/core/internal/workloads/spec/backup";

/** Writes the keys into `runFolder`. `privateKey` is the value of `ssh_key`. */
export async function prepareSsh({ location, hostKey }: Repository, privateKey: string, runFolder: string) {
  const {
    user,
    host = "",
    port = "22",
    path = "",
  } = (
    /^sftp:\/\/(?<user>[^@]+)@(?<host>\[.*\]|[^:/]+)(?::(?<port>\d+))?\/(?<path>.*)/.exec(location) ??
    /^sftp:(?<user>[^@]+)@(?<host>[^:]+):(?<path>.*)/.exec(location)
  )?.groups ?? {};
  const key = join(runFolder, "key");
  const known = join(runFolder, "known_hosts");
  await writeFile(key, `${privateKey.replaceAll("\r\n", "\n")}\n`, { mode: 0o600 });
  await writeFile(known, `repository ${hostKey}\n`);
  const settings = {
    User: user,
    Port: port,
    BatchMode: "yes",
    IdentitiesOnly: "yes",
    StrictHostKeyChecking: "yes",
    HostKeyAlias: "repository",
    UserKnownHostsFile: known,
    GlobalKnownHostsFile: "/dev/null",
    ConnectTimeout: 30,
    ServerAliveInterval: 30,
  };
  const options = [
    "-F",
    "/dev/null",
    "-i",
    key,
    ...Object.entries(settings).flatMap(([name, value]) => ["-o", `${name}=${value}`]),
  ];
  return {
    options,
    host: host.replace(/^\[(.*)\]$/, "$1"),
    /** For `sftp`, which reads its commands from standard input. It needs the brackets of an IPv6 address. */
    sftpWords: ["-b", "-", ...options, host],
    folder: path.startsWith("/") ? path : `./${path}`,
  };
}
