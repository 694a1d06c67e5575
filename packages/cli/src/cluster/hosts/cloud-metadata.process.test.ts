/** A real agent under systemd. The stand-in of the metadata service is a namespace of the lab, which has no route out. */
import { expect, it, onTestFinished } from "vitest";
import { labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { RentedServers } from "../../journey/testing/rented/servers.ts";

const service = "169.254.169.254";
const soon = { timeout: 90_000, interval: 1_000 };
const standIn = `import socket, time
servers = [socket.create_server(("${service}", port), backlog=1000) for port in (53, 80)]
time.sleep(600)`;
const tryPorts = `for p in 53 80; do timeout 3 bash -c "</dev/tcp/${service}/$p" 2>/dev/null && echo "$p open" || echo "$p closed"; done`;

it.skipIf(labObstacle() !== null)("only a workload that asks reaches the metadata service", { timeout: 400_000 }, async () => {
  const rented = await RentedServers.rentBare([{ name: "alpha", engine: "podman" }]);
  onTestFinished(() => rented.close(), 60_000);
  const { lab, operator } = rented;
  await lab.connectOutsider("vendor", 99);
  await lab.sh(`ip -n vendor addr add ${service} dev eth0; ip -n alpha route add ${service} dev eth0
    ip netns exec vendor python3 -c '${standIn}' >/dev/null 2>&1 &`);
  await lab.on("alpha", `echo nameserver ${service} >>/etc/resolv.conf`);
  await rented.aether(`cluster init ${operator.file} --host admin@192.0.2.11`);
  await rented.aether(`cluster bootstrap ${operator.file}`);
  const run = (name: string, keys: string) => {
    const text = `command = ["sh", "-c", '${tryPorts}; sleep 600']\ncpu = 0.1\nmemory = "64MiB"\n${keys}\n`;
    return operator.run("run", rented.writeFile(`${name}.toml`, text), "--timeout", "5s");
  };
  const expectPort80 = async (name: string, state: string): Promise<void> => {
    await expect
      .poll(async () => (await operator.run("logs", name)).stdout, soon)
      .toMatch(new RegExp(`53 open\\n.*80 ${state}\\n`));
  };

  await run("plain", "");
  await expectPort80("plain", "closed");
  await run("asking", "cloud_metadata = true");
  await expect
    .poll(async () => (await operator.run("workload", "show", "asking")).stdout, soon)
    .toContain("allow-member-access=yes");
  await rented.aether("node label n1 allow-member-access=yes");
  await run("routed", "own_network = true");
  await run("routed-asking", "own_network = true\ncloud_metadata = true");
  await expectPort80("asking", "open");
  await expectPort80("routed", "closed");
  await expectPort80("routed-asking", "open");
  expect(await lab.on("alpha", tryPorts)).toBe("53 open\n80 open\n");
});
