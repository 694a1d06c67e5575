/** The relay without the rest of `aetherd`. */
import { serveRelay } from "../relay/relay.ts";

await serveRelay();
process.exit(0);
