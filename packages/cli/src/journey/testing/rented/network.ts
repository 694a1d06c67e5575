/** What the tests of rented servers observe of the private network. */
import { expect } from "vitest";
import { homeServer, servers, type RentedServers } from "./servers.ts";
import { visitorCookie, type NotesVisitor } from "./visitor.ts";

export const visitorSecrets = [visitorCookie, "insert into notes"];

/** Prints whatever the private network has left on a server. */
export const networkTracesScript = `ip netns list; pgrep --list-name wireguard-go
{ ip address; ip route; ip rule; nft list ruleset; iptables -S; ip6tables -S; } 2>&1 | grep -E 'aether(0|-network|-[0-9a-f]+-)|wg[01]|prohibit'
true`;

/** Which of the visitor's secrets can be read between beta and the other servers, while it visits each entrance three times. */
export async function captureSecrets({ lab }: RentedServers, visitor: NotesVisitor): Promise<readonly string[]> {
  const others = [...servers, homeServer].filter(({ name }) => name !== "beta");
  const filter = others.map(({ address }) => `host ${address}`).join(" or ");
  await lab.on(
    "beta",
    `systemd-run --unit capture --collect tcpdump -i eth0 -n -Z root --immediate-mode -w /run/capture ${filter}`,
  );
  await visitor.untilVisited(3);
  const packets = await lab.on("beta", "systemctl stop capture && tcpdump -n -A -Z root -r /run/capture | head -c 900000");
  expect(packets).toContain(`IP ${others[0]?.address}`);
  return visitorSecrets.filter((secret) => packets.includes(secret));
}
