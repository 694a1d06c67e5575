/** Two of netavark's isolated networks, in namespaces of the test's own. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { hasNetavark, runWithNetavark } from "./testing/netavark.ts";

const script = `
admit() { "$NODE" -e 'import(process.argv[1]).then((m) => m.admitPublishedPorts())' "$MODULE"; }
call() { ip netns exec c$1 socat -u TCP:$2,connect-timeout=1 - 2>/dev/null || echo dropped; }
start 1; start 2
ip netns exec c2 socat TCP-LISTEN:80,fork,reuseaddr 'SYSTEM:echo answered' >/dev/null 2>&1 &
for try in $(seq 100); do socat -u TCP:10.89.2.2:80 - >/dev/null 2>&1 && break; sleep 0.1; done
call 1 192.0.2.1:20002; admit; call 1 192.0.2.1:20002; call 1 10.89.2.2:80
start 3; admit; call 3 192.0.2.1:20002
nft list ruleset 2>/dev/null | grep -cF 'oifname "podman*"'`;

it.skipIf(!hasNetavark)("a container reaches the port that another network publishes on its node, and no other", async () => {
  const lines = await runWithNetavark(script, join(import.meta.dirname, "published-ports.ts"));
  expect(lines).toEqual(["dropped", "answered", "dropped", "answered", "1"]);
});
