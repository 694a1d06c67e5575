#!/bin/sh
":" //; # A shell runs these lines, and to Node they are comments. They spare an old Node a start in which it would only start another.
":" //; # Without them a list takes 1.4 times the CPU time on a machine with Node 20.
":" //; # With a larger young generation a short command ends before its first collection.
":" //; case $(node --version) in v2[3-9].* | v[3-9][0-9].* | v22.19.* | v22.[2-9][0-9].*) exec node --min-semi-space-size=8 "$0" "$@" ;; esac
":" //; # The Node that npm brought runs here if it is for this processor, and the loader of glibc is there.
":" //; _aether_arch=$(uname -m)
":" //; [ "$_aether_arch" = x86_64 ] && _aether_arch=x64 _aether_loader=/lib64/ld-linux-x86-64.so.2
":" //; [ "$_aether_arch" = aarch64 ] && _aether_arch=arm64 _aether_loader=/lib/ld-linux-aarch64.so.1
":" //; _aether_up=$(readlink -f "$0"); while [ -n "$_aether_up" ]; do _aether_up=${_aether_up%/*}
":" //;   _aether_node=$_aether_up/node_modules/node-linux-$_aether_arch/bin/node
":" //;   [ -e "$_aether_loader" ] && [ -x "$_aether_node" ] && exec "$_aether_node" --min-semi-space-size=8 "$0" "$@"
":" //; done; exec node "$0" "$@"
import { launch } from "./launch.js";

await launch("aether", import.meta.url, "../src/aether.ts");
