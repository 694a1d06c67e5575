/** In a network namespace of its own, where it may have port 53. */
import { execFileSync, spawnSync } from "node:child_process";
import { expect, it } from "vitest";

const script = `
  const [dgram, events] = await Promise.all([import("node:dgram"), import("node:events")]);
  const { lackOfPort, lackOfPublishedPort } = await import(${JSON.stringify(new URL("addresses.ts", import.meta.url).href)});
  const listen = (port, host) => events.once(dgram.createSocket("udp4").bind(port, host), "listening");
  await Promise.all([listen(53, "127.0.0.53"), listen(10053, "127.0.0.9"), listen(7401)]);
  const lacks = [await lackOfPort(53, "udp")];
  for (const key of ["53/udp/published", "10000-20000/udp", "7000-8000/udp", "7000-8000/tcp"]) lacks.push(await lackOfPublishedPort(key));
  await listen(53, "127.0.0.1");
  console.log(JSON.stringify([...lacks, await lackOfPublishedPort("53/udp/published")]));
  process.exit(0);`;

it.skipIf(spawnSync("unshare", ["--net", "ip", "link"]).status !== 0)(
  "port 53 and ranges can be published beside the node's resolvers, but not over another server",
  { timeout: 60_000 },
  () => {
    const words = ["--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh", process.execPath, "-e", script];
    const taken = "port 53/udp is in use";
    const lacks: unknown = JSON.parse(execFileSync("unshare", words, { encoding: "utf8" }));
    expect(lacks).toEqual([taken, null, null, "port 7401/udp is in use", null, taken]);
  },
);
