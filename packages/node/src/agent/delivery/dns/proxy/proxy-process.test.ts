import { expect, it } from "vitest";
import { DnsProxyProcess } from "./proxy-process.ts";

it("while the proxy cannot be updated, queries go to the agent and one warning stands", async () => {
  const events: string[] = [];
  const note = (event: string): void => void events.push(event);
  let isBroken = true;
  const proxy = new DnsProxyProcess({
    dataDir: "/nowhere",
    log: { info: note, warn: note },
    route: async (clients) => note(`${clients.length} clients`),
    buildTable() {
      if (isBroken) throw new Error("no table");
      return undefined;
    },
  });
  await proxy.update();
  await proxy.update();
  expect(events).toEqual(["0 clients", "dns-proxy-failed", "0 clients"]);
  isBroken = false;
  await proxy.update();
  expect(events.at(-1)).toBe("dns-proxy-recovered");
});
