#!/bin/sh
":" //; # A shell runs these lines, and to Node they are comments. BusyBox's env could not pass the option.
":" //; # With a larger young generation a short command ends before its first collection.
":" //; exec node --min-semi-space-size=8 "$0" "$@"
import { launch } from "./launch.js";

await launch("aether", import.meta.url, "../src/aether.ts");
