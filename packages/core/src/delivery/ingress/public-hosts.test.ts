import { describe, expect, it } from "vitest";
import { InstanceAdopted } from "../../cluster/cloud-instance/events.ts";
import { ClusterConfigured } from "../../cluster/cluster/events.ts";
import { RecordPublicAddress } from "../../cluster/public-address/commands.ts";
import { PublicAddressObserved } from "../../cluster/public-address/events.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { AlertBench, minutes } from "../../monitoring/alert-evaluation/testing/alert-bench.ts";
import { AcknowledgeAlerts } from "../../monitoring/alert/commands.ts";
import { evaluateHealth } from "../../monitoring/health/verdict.ts";
import { readyCluster } from "../../testing/rules-bench.ts";
import { routeAddresses } from "../routing/addresses.ts";
import { anyHost } from "../routing/plan.ts";
import { EntranceOpened, EntranceReported } from "./events.ts";
import { shownEntrances } from "./routes.ts";
import { defaultSettings } from "./settings.ts";

const stamp = { epoch: { generation: 1, index: 40 }, boot: "boot-1", sequence: 7 };
const machine = InstanceAdopted.of("a1", {
  provider: "aws",
  attempt: 1,
  zone: "",
  size: "t3.medium",
  instance: "i-2",
  address: "10.0.0.5:7400",
});
const observed = (instance: string, address: string) => PublicAddressObserved.of("a1", { instance, address });
const configured = (configuration: object) => ClusterConfigured.of("home", { configuration });
const balancer = configured({ created: { cluster_id: "ab", load_balancer: "front", load_balancer_address: "203.0.113.99" } });

function entranceAfter(...events: readonly DomainEvent[]) {
  const bench = new AlertBench();
  bench.join(["a1"]);
  bench.rule("quorum-margin", { enabled: false });
  bench.apply(
    EntranceOpened.of("a1", { settings: defaultSettings }),
    EntranceReported.of("a1", { stamp, state: { phase: "serving", proxy: "haproxy", host: "10.0.0.5", message: "" } }),
    ...events,
  );
  bench.wait(minutes(1));
  const [shown] = shownEntrances(bench.world);
  const [site] = routeAddresses(bench.world, [{ host: anyHost, path: "/" }]);
  return { bench, shown, site };
}

describe("the address for DNS records", () => {
  it("is the vendor's public one, while other nodes keep the private one", () => {
    const { bench, shown, site } = entranceAfter(machine, observed("i-2", "203.0.113.7"));
    expect(shown).toMatchObject({ host: "10.0.0.5", publicHost: "203.0.113.7", url: "http://203.0.113.7:80" });
    expect(site).toBe("http://203.0.113.7/");
    expect(bench.firing).toEqual([]);
  });

  it("is never that of an earlier machine", () => {
    expect(entranceAfter(machine, observed("i-1", "203.0.113.6")).site).toBe("http://10.0.0.5/");
    expect(readyCluster(1).outcome(RecordPublicAddress.of("n1", { instance: "i-1", address: "203.0.113.6" }))).toBe("stale");
  });

  it.each([
    ["203.0.113.7", "203.0.113.7"],
    ["alpha.example.com", "alpha.example.com"],
    ["100.64.0.7", "10.0.0.5"],
    ["127.0.0.1", "10.0.0.5"],
  ])("of an own host with peer_address and the address %s is %s", (address, expected) => {
    const hosts = { "alpha.address": `${address}:7400`, "alpha.peer_address": "10.0.0.5:7400" };
    expect(entranceAfter(configured({ hosts })).site).toBe(`http://${expected}/`);
  });

  it("raises an alert for an hour when it changes", () => {
    const { bench, shown } = entranceAfter(machine, observed("i-1", "203.0.113.6"), observed("i-2", "203.0.113.7"));
    expect(shown?.addressChange).toMatchObject({ from: "203.0.113.6", to: "203.0.113.7" });
    expect(bench.firing).toEqual(["entrance-address-changed:a1 warning"]);
    bench.wait(minutes(62));
    expect(bench.firing).toEqual([]);
  });

  it("raises an alert that says how it ends, and that an acknowledgement ends until the next change", () => {
    const { bench } = entranceAfter(machine, observed("i-1", "203.0.113.6"), observed("i-2", "203.0.113.7"));
    const listReasons = () => evaluateHealth(bench.world, 1).reasons;
    expect(listReasons()).toMatchObject([
      {
        summary: expect.stringContaining("ends after an hour"),
        remedies: [{ command: "aether ingress list" }, { command: "aether alert ack entrance-address-changed:a1" }],
      },
    ]);
    bench.do(AcknowledgeAlerts.of("entrance-address-changed:a1", { note: "" }));
    bench.pass();
    expect(listReasons()).toEqual([]);
    bench.wait(minutes(5));
    expect(listReasons()).toEqual([]);
    bench.apply(observed("i-2", "203.0.113.8"));
    bench.wait(minutes(1));
    expect(listReasons()).toMatchObject([{ summary: expect.stringContaining("to 203.0.113.8"), acknowledged: false }]);
  });

  it("is the load balancer's, whatever becomes of the machines", () => {
    const { bench, site } = entranceAfter(balancer, machine, observed("i-1", "203.0.113.6"), observed("i-2", "203.0.113.7"));
    expect(site).toBe("http://203.0.113.99/");
    expect(bench.firing).toEqual([]);
  });
});
