import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { cniFunctions, hasCni } from "./testing/cni.ts";
import { hasNetavark, runWithNetavark, type Firewall } from "./testing/netavark.ts";

const ask = `
const { hasRules, readAddresses, readRules } = await import(process.env.MODULE);
const rules = await readRules();
const addresses = readAddresses(process.argv[1]);
const ports = [Number(process.argv[2])];
console.log("with ports:", hasRules(rules, { ports, addresses }), "without:", hasRules(rules, { ports: [], addresses }));`;

/** `ask N [PORT]` prints whether container N has its rules. */
const prelude = `
run() { start $1; ip netns exec c$1 sh -c 'sleep 300 >/dev/null 2>&1 &'; }
ask() { "$NODE" --input-type=module -e '${ask}' "$(ip netns pids c$1)" "\${2:-2000$1}"; }`;

const run = (script: string, firewall: Firewall) =>
  runWithNetavark(`${prelude}\n${script}`, join(import.meta.dirname, "podman-firewall.ts"), firewall);

const whole = "with ports: true without: true";
const lacking = "with ports: false without: false";

describe.skipIf(!hasNetavark)("with the real netavark", () => {
  it.each([
    ["iptables", "iptables -F"],
    ["iptables", "iptables -t nat -F"],
    ["iptables", "nft flush ruleset"],
    ["nftables", "nft flush ruleset"],
    ["nftables", "nft flush table inet netavark"],
  ] as const)("and %s, a start after `%s` does not hide that another network has lost its rules", async (firewall, flush) => {
    const lines = await run(`run 1; ask 1; ${flush}; run 2; ask 1; ask 2`, firewall);
    expect(lines).toEqual([whole, lacking, whole]);
  });

  it.each(["iptables", "nftables"] as const)("and %s, another port of the same address does not count", async (firewall) => {
    expect(await run("run 1; ask 1 20007", firewall)).toEqual(["with ports: false without: true"]);
  });

  it("a reload brings back a network with several containers only once its emptied chain is deleted", async () => {
    const script = `
      run 1; ip link add name neighbour master podman1 type veth peer name other
      nft flush table inet netavark
      reload 1; ask 1
      "$NODE" -e 'import(process.env.MODULE).then((module) => module.deleteEmptiedChains())'
      reload 1; ask 1`;
    expect(await run(script, "nftables")).toEqual([lacking, whole]);
  });
});

describe.skipIf(!hasNetavark || !hasCni)("with the real plugins of CNI", () => {
  it.each(["iptables -F", "iptables -t nat -F", "nft flush ruleset"])(
    "`%s` is noticed, also after another container's start, and a reload repairs it",
    async (flush) => {
      const isolation = "iptables -S CNI-ISOLATION-STAGE-1 | grep -c -- '-i cni-podman1'";
      const script = `${cniFunctions}\nrun 1; ask 1; ${flush}; run 2; ask 1; ask 2; reload 1; ask 1; ${isolation}`;
      expect(await run(script, "iptables")).toEqual([whole, lacking, whole, whole, "1"]);
    },
  );
});
