/** Sends a request to a Unix socket, and ends within a second. */
const net = process.getBuiltinModule("node:net");
const [socket = "", request = ""] = process.argv.slice(1);

net.connect(socket).resume().write(request);
setTimeout(() => process.exit(), 1_000).unref();
