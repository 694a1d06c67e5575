/** Agents against three real members: TLS, the CA, and the requests between members. The protocol's rules are in hub.test.ts. */
import { X509Certificate } from "node:crypto";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import type { Agent } from "../../agent/agent.ts";
import { makeKey, makeToken } from "../../agent/link/keys.ts";
import type { AgentIdentity, AgentPorts } from "../../agent/ports.ts";
import { ownView } from "../../agent/link/view.ts";
import { deriveCa, type ClusterCa } from "../../base/pki/cluster-ca.ts";
import { clientTls } from "../../base/pki/tls.ts";
import { eventually, makeClusterHarness, type ClusterHarness } from "../../testing/cluster-harness.ts";
import { joinTestAgent, startTestAgent } from "../../testing/test-agent.ts";
import { makeTestClient, type TestClient } from "../../testing/test-client.ts";

let h: ClusterHarness;
let operator: TestClient;
const started: Agent[] = [];

beforeAll(async () => {
  h = await makeClusterHarness({ size: 3, signs: true });
  await h.form();
  operator = await h.client("operator");
}, 120_000);
afterAll(async () => {
  for (const agent of started) agent.stop();
  await h.dispose();
});

const addressOf = (at: number): string => h.nodes[at]?.address ?? "";
const until = (what: string, holds: () => boolean) => eventually(what, 60_000, () => holds() || undefined);
const submit = (command: { type: string; id: string; [field: string]: unknown }) =>
  eventually(command.type, 30_000, async () => (await operator.any("POST", "/v1/commands", command)).status === 200 || undefined);

async function token(): Promise<string> {
  const { text, hash } = makeToken(h.clusterId, h.ca.certificate);
  await submit({ type: "CreateAgentToken", id: tokenIdOf(hash), hash, class: "edge" });
  return text;
}

async function joined(name: string, at = 0) {
  const key = makeKey();
  const identity = await joinTestAgent(addressOf(at), await token(), name, key);
  if ("reason" in identity) throw new Error(identity.message);
  const start = (changed: Partial<AgentIdentity> = {}, ports: Partial<AgentPorts> = {}): Agent => {
    const agent = startTestAgent({ ...identity, ...changed }, key, ports);
    started.push(agent);
    return agent;
  };
  return { key, identity, start };
}

async function expiredBy(ca: ClusterCa, name: string, key: string): Promise<string> {
  const clock = vi.spyOn(Date, "now").mockReturnValue(Date.now() - 30 * 86_400_000);
  return ca.certify({ clusterId: h.clusterId, role: "agent", name, hosts: [], days: 7 }, key).finally(() => clock.mockRestore());
}

it("a box joins at any member, is put on duty with its token's class, and gets a lease", async () => {
  await Promise.all(
    [0, 1, 2].map(async (at) => {
      const agent = (await joined(`box-${at}`, at)).start();
      await until("a lease", () => agent.orders.leaseUntil > 0);
      expect(ownView(agent.orders.view, `box-${at}`)).toMatchObject({ duty: "on-duty", class: "edge" });
    }),
  );
});

it("a token of another cluster is called foreign, also under the same CA", async () => {
  const other = await deriveCa("another secret", "test");
  for (const { text } of [makeToken(h.clusterId, other.certificate), makeToken("0".repeat(32), h.ca.certificate)]) {
    expect(await joinTestAgent(agentAddressOf(addressOf(0)), text, "stranger", makeKey())).toMatchObject({ reason: "foreign" });
  }
});

it("an expired certificate is renewed for its own key, unless another CA signed it", async () => {
  const { key, start } = await joined("sleeper");
  const saved: AgentIdentity[] = [];
  const saveIdentity = async (identity: AgentIdentity) => void saved.push(identity);
  const forged = start(
    { certificate: await expiredBy(await deriveCa("another secret", "test"), "sleeper", key) },
    { saveIdentity },
  );
  await until("the refusal", () => forged.session.fault !== "");
  forged.stop();
  expect(saved).toEqual([]);
  const agent = start({ certificate: await expiredBy(h.ca, "sleeper", key) }, { saveIdentity });
  await until("a session", () => agent.session.member !== null);
  expect(new X509Certificate(saved[0]?.certificate ?? "").validToDate.getTime()).toBeGreaterThan(Date.now() + 6 * 86_400_000);
});

it("an agent does not speak to a server of another CA", async () => {
  const agent = (await joined("careful")).start({ ca: (await deriveCa("another secret", "test")).certificate });
  await until("the refusal", () => agent.session.fault === "the server is no member of this cluster");
  agent.stop();
  expect(agent.orders.view.things).toEqual({});
});

it("an agent that trusts two authorities speaks to a server of the second", async () => {
  const agent = (await joined("trusting")).start({
    ca: (await deriveCa("another secret", "test")).certificate + h.ca.certificate,
  });
  await until("a session", () => agent.session.member !== null);
  expect(agent.orders.carries).toBe(true);
});

it("an agent reads nothing over the API, and a revocation ends its session", async () => {
  const { key, identity, start } = await joined("stolen");
  const onEnd = vi.fn<AgentPorts["onEnd"]>();
  const agent = start({}, { onEnd });
  await until("a session", () => agent.session.member !== null);
  const statusOf = async (path: string): Promise<number> => {
    const api = makeTestClient(clientTls({ ...identity, key }, { clusterId: h.clusterId }), () => [addressOf(0)]);
    return (await api.any("GET", path).finally(() => api.close())).status;
  };
  for (const path of ["/v1/settings", "/v1/nodes", "/v1/events", "/v1/cluster"]) expect(await statusOf(path)).toBe(403);
  await submit({ type: "RevokeAgent", id: "stolen" });
  await until("its end", () => onEnd.mock.calls.length > 0);
  expect(onEnd).toHaveBeenCalledWith("revoked");
  await eventually("401", 30_000, async () => (await statusOf("/v1/health/live")) === 401 || undefined);
});

it("an agent whose member is killed goes to one that only its view names", async () => {
  const agent = (await joined("mover", 2)).start();
  await until("a session", () => agent.session.member !== null);
  for (const node of h.nodes.slice(2)) await h.kill(node, "SIGKILL");
  await submit({ type: "DrainAgent", id: "box-2" });
  await submit({ type: "LabelAgent", id: "mover", labels: { rack: "r7" } });
  await until("the label", () => ownView(agent.orders.view, "mover")?.labels["rack"] === "r7");
  await until("the drain", () => started.some(({ orders }) => ownView(orders.view, "box-2")?.duty === "decommissioned"));
  expect(agent.session.member).not.toBe(agentAddressOf(addressOf(2)));
});
