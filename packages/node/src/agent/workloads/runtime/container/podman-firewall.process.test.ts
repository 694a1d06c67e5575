import { join } from "node:path";
import { expect, it } from "vitest";
import { hasNetavark, runWithNetavark } from "./testing/netavark.ts";

const ask = `
const { hasRules, readAddresses, readRules } = await import(process.env.MODULE);
const rules = await readRules();
const addresses = readAddresses(process.argv[1]);
console.log("with ports:", hasRules(rules, { hasPorts: true, addresses }), "without:", hasRules(rules, { hasPorts: false, addresses }));`;

const scriptWith = (flush: string): string => `
run() { start $1; ip netns exec c$1 sh -c 'sleep 300 >/dev/null 2>&1 &'; }
ask() { "$NODE" --input-type=module -e '${ask}' "$(ip netns pids c$1)"; }
run 1; ask 1
${flush}
run 2; ask 1; ask 2`;

it.skipIf(!hasNetavark).each(["iptables -F", "iptables -t nat -F", "nft flush ruleset"])(
  "a container that starts after `%s` does not hide that another network has lost its rules",
  async (flush) => {
    const lines = await runWithNetavark(scriptWith(flush), join(import.meta.dirname, "podman-firewall.ts"));
    const whole = "with ports: true without: true";
    const lacking = "with ports: false without: false";
    expect(lines).toEqual([whole, lacking, whole]);
  },
);
