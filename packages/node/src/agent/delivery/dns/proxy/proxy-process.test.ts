import { expect, it } from "vitest";
import { DnsProxyProcess } from "./proxy-process.ts";

it("queries go to the agent during its upgrade, and with one warning while the proxy cannot be updated", async () => {
  const events: string[] = [];
  const note = (event: string): void => void events.push(event);
  let isUpgrading = true;
  let isBroken = true;
  const proxy = new DnsProxyProcess({
    dataDir: "/nowhere",
    log: { info: note, warn: note },
    route: async (clients) => note(`${clients.length} clients`),
    hasStandIn: () => isUpgrading,
    buildTable() {
      if (isBroken) throw new Error("no table");
      return undefined;
    },
  });
  await proxy.update();
  expect(events.splice(0)).toEqual(["0 clients"]);
  isUpgrading = false;
  await proxy.update();
  await proxy.update();
  expect(events).toEqual(["0 clients", "dns-proxy-failed", "0 clients"]);
  isBroken = false;
  await proxy.update();
  expect(events.at(-1)).toBe("dns-proxy-recovered");
});
