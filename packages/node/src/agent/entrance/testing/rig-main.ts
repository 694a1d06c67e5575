/** An entrance with the settings in its argument, until its standard input ends. It prints its proxy's folder. */
import { once } from "node:events";
import type { EntranceSettings } from "@aether/core/entrance/settings";
import { Rig } from "./rig.ts";

const rig = new Rig(JSON.parse(process.argv[2] ?? "") as EntranceSettings);
process.stdout.write(rig.folder.path);
await once(process.stdin.resume(), "end");
await rig.end();
