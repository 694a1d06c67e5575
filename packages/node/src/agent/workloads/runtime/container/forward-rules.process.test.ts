/** netavark's isolated networks, in namespaces of the test's own. */
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { hasNetavark, runWithNetavark } from "./testing/netavark.ts";

/** Containers 1 and 2 run, and 2 answers. */
const prelude = `
run() { "$NODE" -e 'import(process.argv[1]).then((m) => m[process.argv[2]]())' "$MODULE" $1; }
add() { run addForwardRules; }
call() { ip netns exec c$1 socat -u TCP:$2,connect-timeout=1 - 2>/dev/null || echo dropped; }
start 1; start 2
ip netns exec c2 socat TCP-LISTEN:80,fork,reuseaddr 'SYSTEM:echo answered' >/dev/null 2>&1 &
for try in $(seq 100); do socat -u TCP:10.89.2.2:80 - >/dev/null 2>&1 && break; sleep 0.1; done`;

const run = (script: string) => runWithNetavark(`${prelude}\n${script}`, join(import.meta.dirname, "forward-rules.ts"));

describe.skipIf(!hasNetavark)("with the real netavark", () => {
  it("a container reaches the port that another network publishes on its node, and no other", async () => {
    const lines = await run(`
      call 1 192.0.2.1:20002; add; call 1 192.0.2.1:20002; call 1 10.89.2.2:80
      start 3; add; call 3 192.0.2.1:20002
      nft list ruleset 2>/dev/null | grep -cF 'oifname "podman*"'`);
    expect(lines).toEqual(["dropped", "answered", "dropped", "answered", "1"]);
  });

  it("networks stay apart when the last container of another one ends", async () => {
    const lines = await run("start 3; add; stop 3; call 1 10.89.2.2:80; call 1 192.0.2.1:20002");
    expect(lines).toEqual(["dropped", "answered"]);
  });

  it("networks that netavark has already joined in that way are parted again", async () => {
    const lines = await run("start 3; stop 3; call 1 10.89.2.2:80; add; call 1 10.89.2.2:80; call 1 192.0.2.1:20002");
    expect(lines).toEqual(["answered", "dropped", "answered"]);
  });

  it("each rule is added once, and both are removed", async () => {
    const count = "iptables -S FORWARD | grep -c aether- || true";
    expect(await run(`add; add; ${count}; run removeForwardRules; ${count}`)).toEqual(["2", "0"]);
  });
});
