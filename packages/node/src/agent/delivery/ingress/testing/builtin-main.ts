/** The built-in proxy without the rest of `aetherd`. */
import { serveBuiltinProxy } from "../builtin/server.ts";

await serveBuiltinProxy();
process.exit(0);
