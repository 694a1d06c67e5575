/**
 * Connects to the Unix socket that descriptor 4 names, as another user, and hands the connection to its parent. Arguments: uid and gid.
 * A process of its own, because a socket has the user of the process that has connected it.
 */
const net = process.getBuiltinModule("node:net");
const [uid = 0, gid = 0] = process.argv.slice(1).map(Number);

if (process.getuid?.() === 0) {
  process.setgroups?.([]);
  process.setgid?.(gid);
  process.setuid?.(uid);
}
const socket = net.connect("/proc/self/fd/4", () => process.send?.("connected", socket, () => process.disconnect?.()));
socket.on("error", ({ code }: NodeJS.ErrnoException) => process.send?.(code ?? "failed", () => process.disconnect?.()));
