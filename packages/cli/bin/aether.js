#!/bin/sh
":" //; # A shell runs these lines, and to Node they are comments. They spare an old Node a start in which it would only start another.
":" //; case $(node --version) in v2[3-9].* | v[3-9][0-9].* | v22.19.* | v22.[2-9][0-9].*) exec node "$0" "$@" ;; esac
":" //; up=$(readlink -f "$0"); while [ -n "$up" ]; do up=${up%/*}
":" //;   for node in "$up"/node_modules/node-linux-*/bin/node; do [ -x "$node" ] && exec "$node" "$0" "$@"; done
":" //; done; exec node "$0" "$@"
import { launch } from "./launch.js";

await launch("aether", import.meta.url, "../src/aether.ts");
