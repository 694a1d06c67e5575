#!/bin/sh
":" //; # A shell runs these lines, and to Node they are comments. They spare an old Node a start in which it would only start another.
":" //; # With a larger young generation a short command ends before its first collection.
":" //; case $(node --version) in v2[3-9].* | v[3-9][0-9].* | v22.19.* | v22.[2-9][0-9].*) exec node --min-semi-space-size=8 "$0" "$@" ;; esac
":" //; _aether_up=$(readlink -f "$0"); while [ -n "$_aether_up" ]; do _aether_up=${_aether_up%/*}
":" //;   for _aether_node in "$_aether_up"/node_modules/node-linux-*/bin/node; do
":" //;     [ -x "$_aether_node" ] && "$_aether_node" --version >/dev/null 2>&1 && exec "$_aether_node" --min-semi-space-size=8 "$0" "$@"
":" //; done; done; exec node "$0" "$@"
import { launch } from "./launch.js";

await launch("aether", import.meta.url, "../src/aether.ts");
