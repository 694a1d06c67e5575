/** The planted fault that needs machines of its own: a firewall drops the tunnel between two of them. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { RentedServers, rentedObstacle, servers } from "../../journey/testing/rented/servers.ts";

const [member, agent] = servers.map(({ name, address }) => ({ name, address }));
const blueprint = `name = "shop"
[deployment]
healthy_for = "1s"
[[services]]
name = "web"
command = "exec sleep 900"
health = false
constraints = { nodes = ["a1"] }
routes = [{ host = "shop.example.com" }]
`;

describe.skipIf(rentedObstacle() !== null)("aether why", { timeout: 300_000 }, () => {
  let rented: RentedServers;
  beforeAll(async () => {
    // Only machines with `engine` have the programs of the private network.
    rented = await RentedServers.rentBare([member!, agent!].map(({ name }) => ({ name, engine: "none" })));
    await rented.aether(`cluster init ${rented.operator.file} --host admin@${member!.address} --host admin@${agent!.address}`);
    await rented.aether(`cluster bootstrap --config ${rented.operator.file}`);
    await rented.aether(`cluster scale --agents 1 --host ${agent!.address}`);
    await rented.aether(`deploy ${rented.writeFile("shop.toml", blueprint)}`);
  }, 400_000);
  afterAll(() => rented?.close());

  it("names a broken tunnel between the entrance and the instance", async () => {
    const patiently = { timeout: 120_000, interval: 3_000 };
    await expect.poll(() => rented.aether("network"), patiently).toMatch(/^n1 +a1 +direct/m);
    expect(await rented.aether("why shop")).toMatch(/^nothing is known to be wrong/);
    const rules = "table inet cut { chain input { type filter hook input priority -50; udp dport 7401 drop; }; }";
    await rented.lab.on(agent!.name, `echo '${rules}' | nft -f -`);
    // No tunnel is blamed in the first minute of one of its ends, and this cluster is new.
    await expect
      .poll(() => rented.aether("why shop.example.com"), patiently)
      .toMatch(/^shop\.example\.com\/ .*\n {2}because the tunnel between \w+ and \w+ is broken: .* UDP port 7401/);
  });
});
