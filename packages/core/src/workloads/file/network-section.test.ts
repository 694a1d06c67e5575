import { describe, expect, it } from "vitest";
import { parseWorkloadFile } from "./parse.ts";
import { toSpec } from "./to-spec.ts";

const around = { env: {}, isFile: () => true, readText: () => "" };
const parse = (top: string, network: string) =>
  parseWorkloadFile(`name = "db"\nimage = "./db.qcow2"\n${top}\n[network]\nname = "lan"\n${network}`, around);

describe("[network]", () => {
  it.each(["00:50:56:9A:01:02", "0050569A0102", "00-50-56-9a-01-02"])("takes the imported MAC address %s", (mac) => {
    const parsed = parse("", `mac = "${mac}"\naddress = "192.168.1.50"`);
    const spec = "ok" in parsed ? toSpec(parsed.ok.file, {}) : expect.unreachable(JSON.stringify(parsed));
    expect(spec.template.vm?.network).toEqual({ name: "lan", mac: "00:50:56:9a:01:02", address: "192.168.1.50" });
  });

  it.each([
    ["", 'mac = "01:00:5e:00:00:01"', "mac must be a unicast MAC address"],
    ["", 'address = "192.168.1.256"', 'address must be "dhcp" or an IPv4 address'],
    ["replicas = 2", 'address = "192.168.1.50"', "several instances cannot share 192.168.1.50"],
    ['type = "daemon"', 'mac = "00:50:56:9a:01:02"', "several instances cannot share 00:50:56:9a:01:02"],
    ["", "[[ports]]\nhost = 80", "a bridged machine uses no port of its node"],
    ["", '[[ports]]\nname = "web"', "needs its number in the guest"],
  ])("refuses %s %s", (top, network, message) => {
    expect(parse(top, network)).toMatchObject({ errors: [{ message: expect.stringContaining(message) as string }] });
  });
});
