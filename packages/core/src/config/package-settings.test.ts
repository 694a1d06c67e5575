import { expect, it } from "vitest";
import { parseClusterFile, redactConfiguration } from "./cluster-file.ts";
import { withDefaultKeys } from "./default-keys.ts";
import { noPackages, wantedPackagesIn } from "./package-settings.ts";
import { clusterFileTemplate } from "./template.ts";

const parse = (text: string) => parseClusterFile(text, { env: {}, readSecret: () => "a secret of this test" });
const fileOf = (provider: "hosts" | "hetzner", line: string) =>
  clusterFileTemplate({ provider, name: "home" }).replace("[cloud]\n", `$&${line}\n`);

function wantedBy(text: string) {
  const parsed = parse(text);
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  return wantedPackagesIn(withDefaultKeys(redactConfiguration(parsed.ok)), "member");
}

it.each([
  ["hosts", "", true],
  ["hosts", "standard_packages = false", false],
  ["hetzner", "", true],
  ["hetzner", "standard_packages = false", false],
] as const)("provider %s with '%s' gets the standard packages: %s", (provider, line, standard) => {
  expect(wantedBy(fileOf(provider, `${line}\npackages = ["g++"]`))).toEqual({ network: "wireguard", standard, further: ["g++"] });
});

it("the hosts of an older cluster whose file did not ask get none", () => {
  expect(wantedPackagesIn({ cloud: { provider: "hosts" } }, "agent")).toEqual(noPackages);
});

it("a member without an agent gets only the further packages", () => {
  const text = `${fileOf("hetzner", 'packages = ["git"]')}[members]\nagents = false`;
  expect(wantedBy(text)).toEqual({ ...noPackages, further: ["git"] });
});

it.each(["--purge", "sudo-", "two words", "./file.deb", "lib*"])("%s is no package", (name) => {
  expect(parse(fileOf("hosts", `packages = ["${name}"]`))).toMatchObject({ errors: [{ key: "cloud.packages" }] });
});
