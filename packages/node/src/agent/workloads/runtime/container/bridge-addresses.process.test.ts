import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { hasNetavark, runWithNetavark } from "./testing/netavark.ts";

/** The node calls the port of container 1 before and after a neighbour with a lower MAC address joins its bridge. */
const scriptWith = (step: string): string => `
mount -t sysfs none /sys
join() { ip link add name neighbour$1 address 00:00:00:00:00:0$1 master podman1 type veth peer name other$1; }
call() { socat -u TCP:192.0.2.1:20001,connect-timeout=2 - 2>/dev/null || echo "cut off"; }
start 1; join 2
${step}
ip netns exec c1 socat TCP-LISTEN:80,fork,reuseaddr 'SYSTEM:echo answered' >/dev/null 2>&1 &
for try in $(seq 100); do [ "$(call)" = answered ] && break; sleep 0.1; done
call; join 1; call`;

const module = join(import.meta.dirname, "amend-netavark.ts");
const run = (step: string) => runWithNetavark(scriptWith(step), module);

describe.skipIf(!hasNetavark)("with the real netavark of Debian 12, a container's start", () => {
  it("cuts another container off", async () => {
    expect(await run("")).toEqual(["answered", "cut off"]);
  });

  it("does not once the bridge's address is pinned", async () => {
    const pin = `"$NODE" -e 'import(process.env.MODULE).then((module) => module.amendNetavark())'`;
    expect(await run(pin)).toEqual(["answered", "answered"]);
  });

  it("is named as a risk on a node without ip", async () => {
    const hideIp = `mount -t tmpfs none /usr/sbin; [ -L /sbin ] || mount -t tmpfs none /sbin`;
    const pin = `PATH=/nowhere "$NODE" -e 'import(process.env.MODULE).then((module) => module.amendNetavark()).then(console.log)'`;
    const printed = await runWithNetavark(`mount -t sysfs none /sys; start 1; ${hideIp}; ${pin}`, module);
    expect(printed).toEqual([expect.stringMatching(/^ip is not installed, .*install iproute2$/)]);
  });
});
