/** A site whose service `web` has visitors, as the entrances count them. */
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import type { CountedRequests } from "@aether/core/internal/monitoring/health/failed-requests";
import { stepMs } from "@aether/core/internal/monitoring/why/chain";
import { PasswordChangeBegun, PasswordChangeEnded } from "@aether/core/internal/storage/password-change/events";
import { WhySite } from "./why-site.ts";

export class VisitedSite extends WhySite {
  /** The newest first. */
  readonly #counts = new Array<CountedRequests>();

  override countsOf = (service: string) => (service === "web" ? this.#counts : []);

  override trafficOf = (service: string) => {
    const steps = [...Map.groupBy(this.#counts.toReversed(), ({ since }) => Math.ceil(since / stepMs) * stepMs)];
    const sum = (column: "requests" | "errors") =>
      steps.map(([, counts]) => counts.reduce((total, { traffic }) => total + traffic[column], 0));
    return service === "web" ? { times: steps.map(([at]) => at), requests: sum("requests"), errors: sum("errors") } : undefined;
  };

  visit(requests: number, status: 200 | 500, path?: string): Promise<void> {
    const failures = status === 500 && { errors: requests, ...(path !== undefined && { failedPaths: [path] }) };
    return this.count({ requests, ...failures });
  }

  async count(traffic: Partial<Traffic>): Promise<void> {
    this.#counts.unshift({ since: this.clock.now(), traffic: { ...noTraffic, ...traffic } });
    await this.pass(1_000);
  }

  /** One count that has both. With `byClient`, one client has got all the errors and another the rest. */
  async visitMixed(requests: number, errors: number, byClient = false): Promise<void> {
    const client = { latency: noTraffic.latency, hung: 0 };
    const clients = [
      { ...client, requests: errors, errors },
      { ...client, requests: requests - errors, errors: 0 },
    ];
    this.#counts.unshift({ since: this.clock.now(), traffic: { ...noTraffic, requests, errors, ...(byClient && { clients }) } });
    await this.pass(1_000);
  }

  async release(text: string): Promise<void> {
    await this.deploy(text);
    await this.pass(30_000);
  }
}

/** The database gets the password that its secret has already, so nothing restarts. */
export const passwordRepair = (service: string, fault: string | null = null) => [
  PasswordChangeBegun.of(service, { volume: `${service}.0.data`, logins: [], staged: [], node: "a1" }),
  PasswordChangeEnded.of(service, { fault, restarted: [] }),
];
