/** The tunnels with `wg` and the kernel's WireGuard, or wireguard-go where that is missing. The stories build on each other. */
import { once } from "node:events";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { canMakeSite, NamespaceSite, type SiteNode } from "./testing/namespace-site.ts";

const soon = { timeout: 45_000, interval: 250 };

describe.skipIf(!canMakeSite)("two relay nodes, and two nodes behind NAT", { timeout: 90_000 }, () => {
  let site: NamespaceSite;
  let relay0: SiteNode;
  let relay1: SiteNode;
  let left: SiteNode;
  let right: SiteNode;
  const addressOf = (name: string): string => site.members.addressesOf(name).entrance;
  const viaOf = async (node: SiteNode, peer: string) => (await node.ask("status", peer))?.via;

  beforeAll(async () => {
    site = new NamespaceSite();
    await site.open();
    relay0 = await site.add("relay0", { relaySlot: 0 });
    relay1 = await site.add("relay1", { relaySlot: 1 });
    left = await site.add("left", { isRelayed: true }, "nat");
    right = await site.add("right", { isRelayed: true }, "nat");
  }, 90_000);
  afterAll(() => site.close());

  it("all reach each other, the last two through a relay node", async () => {
    for (const node of [relay0, relay1, left, right])
      for (const peer of site.members.views.keys())
        await expect.poll(() => node.ask("pathTo", addressOf(peer)), soon).toBe("open");
    expect(await left.ask("findLack")).toBeNull();
    expect(await relay1.ask("echoes", addressOf("left"), "large ".repeat(50_000))).toBe(true);
    expect(await left.ask("status", "right")).toMatchObject({ via: "relay0", handshakeAgeMs: expect.any(Number) });
    expect(await left.ask("status", "relay0")).toMatchObject({ via: null, endpoint: "192.0.2.1:7401" });
    expect(left.report).toMatchObject({ isBehindNat: true, endpoints: ["192.168.0.2:7401", "192.0.2.3:7401"] });
    expect(await site.run("ip netns exec router-left ss -Hun state all; stat -c %a /run/data/left/network/keys.json")).toMatch(
      /:7402 .*600$/s,
    );
  });

  it("neither the LAN nor the relay node sees what they say", async () => {
    const captures = await Promise.all(
      ["nat-left", "router-relay0", "router-right"].map(async (namespace) => {
        const words = ["tcpdump", "-Z", "root", "-i", "any", "-nAl", "--immediate-mode"];
        const child = site.start(namespace, ["sh", "-c", '"$@" & read -r _; kill $!', "sh", ...words]);
        const capture = { child, text: "" };
        child.stdout.on("data", (chunk) => (capture.text += String(chunk)));
        await once(child.stderr, "data");
        return capture;
      }),
    );
    const [lan, relay, receiver] = captures;
    const sendAndCapture = async () => {
      expect(await left.ask("echoes", addressOf("right"), "Cookie: session=secret")).toBe(true);
      return [lan?.text.includes(".7401"), relay?.text.includes(".7402"), receiver?.text.includes("session=secret")];
    };
    await expect.poll(sendAndCapture, soon).toEqual([true, true, true]);
    await sendAndCapture();
    for (const { child } of captures) child.stdin.end();
    await Promise.all(captures.map(({ child }) => once(child, "close")));
    expect(`${lan?.text}${relay?.text}`).not.toContain("session=secret");
  });

  it.each(["right", "relay0"])("the keys of %s are rotated without a lost request", async (name) => {
    const node = name === "right" ? right : relay0;
    const oldKeys = Object.values(node.report?.keys ?? {});
    for (const caller of [left, relay1]) await caller.ask("startLoad", addressOf("right"));
    site.members.change(name, { rotation: 9 });
    site.sendViews();
    await expect.poll(() => node.report?.rotated, soon).toBe(9);
    for (const caller of [left, relay1]) expect(await caller.ask("endLoad")).toMatchObject({ failed: 0 });
    const known = await site.run("ip netns exec router-left wg show all peers");
    expect(oldKeys.filter((key) => known.includes(key))).toEqual([]);
    expect(known).toContain(node.report?.keys.direct);
  });

  it("traffic goes on while an agent is down, and the next one takes the tunnels over", async () => {
    await left.ask("startLoad", addressOf("right"));
    await right.ask("stopAgent");
    expect(await left.ask("probe", "right")).toEqual([["right", null]]);
    await right.ask("startAgent");
    await right.ask("apply", site.members.planOf("right"));
    expect(await left.ask("probe", "right")).toEqual([["right", site.members.index]]);
    expect(await left.ask("endLoad")).toMatchObject({ failed: 0 });
  });

  it("a node that has lost its interface makes it again, and still knows where the NATs are", async () => {
    await relay1.ask("stopAgent");
    await site.run("ip -n router-relay1 link delete wg0");
    await relay1.ask("startAgent");
    await relay1.ask("apply", site.members.planOf("relay1"));
    expect((await relay1.ask("status", "left"))?.endpoint).toMatch(/^192\.0\.2\.3:(?!7401$)/);
    expect(await relay1.ask("echoes", addressOf("left"), "hello")).toBe(true);
  });

  it("a link that drops large packets is reported, and the other relay node takes over", async () => {
    await site.run("ip link set to-host-relay0 mtu 1200");
    await expect.poll(() => relay1.report?.brokenPaths, soon).toEqual([{ peer: "relay0", cause: "small-packets-only" }]);
    await expect.poll(() => viaOf(left, "right"), soon).toBe("relay1");
    expect(await left.ask("echoes", addressOf("right"), "large ".repeat(50_000))).toBe(true);
  });

  it("a revoked node is cut off", async () => {
    site.members.views.delete("left");
    await relay1.ask("apply", site.members.planOf("relay1"));
    expect(await site.run("ip -n router-relay1 route")).not.toContain("10.112.3.");
    expect(await left.ask("probe", "relay1")).toEqual([]);
  });

  it("a port that is in use is named, and clearing leaves no process", async () => {
    await right.ask("stopAgent");
    await right.ask("clear");
    const holder = site.start("host-right", [
      process.execPath,
      "-e",
      'require("dgram").createSocket("udp4").bind(7401, console.log)',
    ]);
    await site.run("ip -n router-right link delete wg0 2>/dev/null || true");
    await once(holder.stdout, "data");
    await right.ask("startAgent");
    await expect(right.ask("apply", site.members.planOf("right"))).rejects.toThrow("UDP port 7401");
    await right.ask("stopAgent");
    await right.ask("clear");
    expect(await site.run("ip netns pids router-right; ip -n router-right -brief link show type tun")).toBe("");
  });
});
