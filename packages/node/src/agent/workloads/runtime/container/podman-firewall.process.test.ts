import { join } from "node:path";
import { expect, it } from "vitest";
import { hasNetavark, runWithNetavark } from "./testing/netavark.ts";

/** It names no ports, so that only the rules of its network can tell. */
const ask = `
const { hasRules, readAddresses, readRules } = await import(process.env.MODULE);
console.log(hasRules(await readRules(), { ports: [], addresses: readAddresses(process.argv[1]) }) ? "whole" : "lacking");`;

const scriptWith = (flush: string): string => `
run() { start $1; ip netns exec c$1 sleep 300 >/dev/null 2>&1 & }
ask() { "$NODE" --input-type=module -e '${ask}' "$(ip netns pids c$1)"; }
run 1; ask 1
${flush}
run 2; ask 1; ask 2`;

it.skipIf(!hasNetavark).each(["iptables -F", "iptables -t nat -F", "nft flush ruleset"])(
  "a container that starts after `%s` does not hide that another network has lost its rules",
  async (flush) => {
    const lines = await runWithNetavark(scriptWith(flush), join(import.meta.dirname, "podman-firewall.ts"));
    expect(lines).toEqual(["whole", "lacking", "whole"]);
  },
);
