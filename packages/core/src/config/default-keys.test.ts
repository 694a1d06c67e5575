import { describe, expect, it } from "vitest";
import { providers, type Provider } from "../kernel/grammar.ts";
import { compareConfigurations } from "./changes.ts";
import { parseClusterFile, redactConfiguration } from "./cluster-file.ts";
import { keepOmittedKeys, withDefaultKeys, withZones } from "./default-keys.ts";
import { withMemberRoles } from "./member-roles.ts";
import { clusterFileTemplate } from "./template.ts";
import { renderClusterFile } from "./write-cluster-file.ts";

/** Also what 0.8.0 stored of the file, apart from `[members]`. */
function read(text: string): unknown {
  const parsed = parseClusterFile(text, { env: {}, readSecret: () => undefined });
  return "ok" in parsed ? redactConfiguration(parsed.ok) : expect.unreachable(JSON.stringify(parsed.errors));
}

const hosts = `cluster.name = "shop"\nhosts = [{ address = "192.0.2.11" }, { address = "192.0.2.12" }, { address = "192.0.2.13" }]\n`;
const fileOf = (provider: Provider, cloudKeys = ""): string =>
  clusterFileTemplate({ provider, name: "shop" }).replace("[cloud]\n", `$&${cloudKeys}\n`);
const apply = (text: string, cluster: unknown) => keepOmittedKeys(withMemberRoles(read(text), cluster), cluster);
const closed = { network: { mode: "enforcing", private_ports: true }, volumes: { protect_disk: true } };

describe("a new cluster", () => {
  it("from a name and three addresses is closed, runs workloads and installs what they need", () => {
    expect(withDefaultKeys(read(hosts))).toMatchObject({
      ...closed,
      cloud: { provider: "hosts", standard_packages: true },
      members: { agents: true, entrances: true },
    });
  });

  it.each([
    ["local", {}],
    ["hetzner", { cloud: { agent_login: true }, hetzner: { create_network: true } }],
    ["aws", { cloud: { agent_login: true, create_identity: true } }],
  ] as const)("at provider %s is closed too", (provider, more) => {
    expect(withDefaultKeys(read(fileOf(provider)))).toMatchObject({ ...closed, ...more });
  });

  it("does without what its file declines", () => {
    const declining = `${hosts}network.mode = "off"\nvolumes.protect_disk = false\ncloud.standard_packages = false`;
    expect(withDefaultKeys(read(declining))).toMatchObject({
      network: { mode: "off", private_ports: true },
      volumes: { protect_disk: false },
      cloud: { standard_packages: false },
    });
    const withoutIdentity = fileOf("aws", "create_identity = false");
    expect(withDefaultKeys(read(withoutIdentity))).toMatchObject({ cloud: { create_identity: false } });
  });

  it("from a backup is as open or closed as the old one, unless its file says otherwise", () => {
    const older = read(hosts);
    expect(withDefaultKeys(read(hosts), older)).not.toHaveProperty("network");
    expect(withDefaultKeys(read(hosts), older)).toMatchObject({ cloud: { standard_packages: true } });
    expect(withDefaultKeys(read(hosts), withDefaultKeys(older))).toMatchObject(closed);
    expect(withDefaultKeys(read(`${hosts}network.mode = "counting"`), older)).toMatchObject({ network: { mode: "counting" } });
  });
});

describe.each(providers)("a running cluster at provider %s", (provider) => {
  const file = fileOf(provider);

  it.each([
    ["0.8.0", read(file)],
    ["this release", withDefaultKeys(read(file))],
  ])("that %s has made is changed neither by its file nor by its export", (_release, configuration) => {
    expect(apply(file, configuration)).toEqual(configuration);
    const exported = renderClusterFile({ name: "shop", size: 3, provider, configuration });
    expect(compareConfigurations(configuration, apply(exported, configuration))).toEqual([]);
  });
});

it("the rebuild of an older cluster creates no identity, which its operator may have no right to", () => {
  const older = read(fileOf("aws"));
  const exported = renderClusterFile({ name: "shop", size: 3, provider: "aws", configuration: older });
  expect(withDefaultKeys(read(exported), older)).toMatchObject({ cloud: { create_identity: false } });
  expect(apply(exported, older)).not.toHaveProperty("cloud.create_identity");
});

it("a running cluster turns a key off that its file declines", () => {
  const declining = fileOf("aws", "agent_login = false");
  expect(apply(declining, withDefaultKeys(read(fileOf("aws"))))).toMatchObject({ cloud: { agent_login: false } });
});

describe("the zones that bootstrap has chosen", () => {
  const zones = ["eu-west-1a", "eu-west-1b", "eu-west-1c"];
  const cluster = withZones(withDefaultKeys(read(fileOf("aws"))), zones);
  const zonesAfter = (text: string) => (apply(text, cluster) as { cloud: { zones?: unknown } }).cloud.zones;

  it("stay while the file names none", () => expect(zonesAfter(fileOf("aws"))).toEqual(zones));

  it("yield to the file's zones, and to a subnet", () => {
    expect(zonesAfter(fileOf("aws", 'zones = ["eu-west-1b"]'))).toEqual(["eu-west-1b"]);
    expect(zonesAfter(`${fileOf("aws")}[aws]\nsubnets = ["subnet-0a1b2c3d"]`)).toBeUndefined();
  });
});
