/** The built-in proxy without the rest of `aetherd`. */
import { serveBuiltinProxy } from "../builtin/server.ts";
import { hashesFlag } from "../../../helper-process/guard.ts";
import { serveHashSocket } from "../haproxy/hash-socket.ts";

await (process.argv.includes(hashesFlag) ? serveHashSocket() : serveBuiltinProxy());
process.exit(0);
