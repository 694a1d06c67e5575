import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { compareConfigurations } from "./changes.ts";
import { parseClusterFile, redactConfiguration, renderConfigError } from "./cluster-file.ts";
import { routesIn } from "./hosts-settings.ts";

const sources = { env: { HOME: "/home/admin", BMC: "hunter2" }, readSecret: () => "hunter2" };
const head = '[cluster]\nname = "a"\nsize = 1\n[cloud]\nprovider = "hosts"\n';
const one = `${head}[[hosts]]\naddress = "a"\n`;

function read(text: string) {
  const parsed = parseClusterFile(text, sources);
  if ("errors" in parsed) throw new Error(parsed.errors.map((error) => renderConfigError("f", error)).join("\n"));
  return parsed.ok;
}

describe("[[hosts]]", () => {
  it.each([
    ["192.0.2.1", "192.0.2.1:7400", "192.0.2.1"],
    ["Alpha.Example.com:17400", "alpha.example.com:17400", "alpha.example.com"],
    ["2001:DB8::1", "[2001:db8::1]:7400", "2001:db8::1"],
    ["[2001:db8::1]", "[2001:db8::1]:7400", "2001:db8::1"],
    ["[2001:db8::1]:8000", "[2001:db8::1]:8000", "2001:db8::1"],
  ])("needs only an address: %s", (text, address, login) => {
    expect(read(`${head}[[hosts]]\r\naddress = "${text}"`).hosts?.inventory).toMatchObject([
      { name: text, address, peerAddress: address, login },
    ]);
  });

  it.each([
    [head, /the number of hosts is 0/],
    [`${head}[hosts]\naddress = "a"`, /cannot be a table; right is: a section: \[\[hosts\]\]/],
    [`${head}[[host]]\naddress = "a"`, /did you mean \[\[hosts\]\]/],
    [`${one}[[hosts]]\nadress = "b"`, /^f:9:1 hosts.1.adress: .*did you mean address\?.*$/],
    [`${one}[[hosts]]\naddress = "A:7400"`, /^f:9:1 .*the same address/],
    [`${head}[[hosts]]\naddress = "admin@a"`, /a user belongs in `login`/],
    [`${one}login = "-oProxyCommand=x"`, /login does not fit;/],
    [`${one}login = "ssh://admin:hunter2@a"`, /login does not fit; .*never a password/],
    [`${one}password = "hunter2"`, /password is not known/],
    [`${one}power_command = "x \${secrets:bmc}"`, /cannot hold a secret/],
    [`${one}routes = { 10.0.0.1 = "b" }`, /addresses in quotes/],
    [`${head}heal_after = "1m"\n[[hosts]]\naddress = "a"`, /heal_after has no meaning/],
    [one.replace('"hosts"', '"local"'), /the provider is local/],
    [head + '[[hosts]]\naddress = "a"\n'.repeat(640), /1 to 64 entries/],
  ])("tells what is wrong, case %#", (text, words) => {
    expect(() => read(text)).toThrow(words);
  });

  it("is stored so that a member finds its routes, a change has a key, and no password is in the log", () => {
    const stored = redactConfiguration(read(`${one}routes = { "b" = "c:1" }\npower_command = "x \${env:BMC}"`));
    expect([routesIn(stored, "a:7400"), routesIn(stored, "b:7400")]).toEqual([{ "b:7400": "c:1" }, null]);
    expect(compareConfigurations(redactConfiguration(read(one)), stored).map(({ key }) => key)).toEqual([
      "hosts.a.routes",
      "hosts.a.power_command",
    ]);
    expect(JSON.stringify(stored)).not.toContain("hunter2");
  });

  it("reads the examples of the manual and of the fixtures", () => {
    const file = (path: string) => readFileSync(join(import.meta.dirname, "../../../..", path), "utf8");
    const [whole = "", withDisk = "", part = ""] = file("docs/guides/cluster/hosts.md").match(/(?<=```toml\n)[^`]*/g) ?? [];
    const examples = [whole, head + withDisk, head + part, file("fixtures/clusters/hosts.toml")];
    expect(examples.map((text) => read(text).hosts?.inventory.length)).toEqual([3, 1, 2, 4]);
  });
});
