/** An entrance with the settings in its argument, until its standard input ends. It prints its proxy's folder. SIGUSR2 ends its lease. */
import { once } from "node:events";
import type { EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import { Rig } from "./rig.ts";

const rig = new Rig(JSON.parse(process.argv[2] ?? "") as EntranceSettings);
rig.put("entrance/edge", { ...rig.settings, closing: false, opened: 1, lasting: true });
process.on("SIGUSR2", () => rig.obey(rig.clock.now()));
process.stdout.write(rig.folder.path);
await once(process.stdin.resume(), "end");
await rig.end();
