import { beforeEach, expect, it, vi } from "vitest";
import { runTool } from "../tool.ts";
import { addForwardRules } from "./forward-rules.ts";

vi.mock("../tool.ts");

const amended = [
  "-P FORWARD ACCEPT",
  "-A FORWARD -m comment --comment aether-published -j ACCEPT",
  "-A FORWARD -m comment --comment aether-isolation -j NETAVARK_ISOLATION_1",
  "-A FORWARD -j NETAVARK_FORWARD",
].join("\n");

const listPrograms = (): readonly string[] => vi.mocked(runTool).mock.calls.map(([program]) => program);

beforeEach(() => void vi.mocked(runTool).mockReset().mockResolvedValue(amended));

it("containers that start together cost one listing of each firewall", async () => {
  await Promise.all(Array.from({ length: 20 }, () => addForwardRules()));
  expect(listPrograms()).toEqual(["iptables", "nft"]);
});

it("a container that starts while the rules are read gets a later listing", async () => {
  const listing = Promise.withResolvers<string>();
  vi.mocked(runTool).mockReturnValueOnce(listing.promise);
  const first = addForwardRules();
  await vi.waitFor(() => expect(listPrograms()).toEqual(["iptables", "nft"]));
  const second = addForwardRules();
  listing.resolve(amended);
  await Promise.all([first, second]);
  expect(listPrograms()).toEqual(["iptables", "nft", "iptables", "nft"]);
});
