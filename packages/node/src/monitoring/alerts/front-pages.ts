/**
 * One client who repeats one failing path raises no alert, because anybody could page the operator in that way. But that client may be the
 * only visitor. So an entrance asks for the front page of such a service, and a failure there counts as a second failing path.
 */
import { failsForOneClient } from "@aether/core/internal/delivery/routing/clients";
import { isFailing } from "@aether/core/internal/delivery/routing/front-page";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import type { TrafficRound } from "@aether/core/internal/monitoring/alert-evaluation/traffic-evaluator";
import { askForFrontPages, type VisitPorts } from "../../delivery/routing/visit.ts";

/** Questions that are under way at one time. */
const askingMax = 8;

export class FrontPages {
  readonly #ports: Pick<VisitPorts, "world" | "ask">;
  readonly #asking = new Set<string>();
  /** The services whose front page has failed since their last round. */
  readonly #failed = new Set<string>();

  constructor(ports: Pick<VisitPorts, "world" | "ask">) {
    this.#ports = ports;
  }

  /** No round waits for an answer, so each gets those that have come since the one before. */
  addTo(round: TrafficRound): TrafficRound {
    const completed = new Map(round);
    for (const [service, traffic] of round) {
      const hasFailed = this.#failed.delete(service);
      if (!failsOnlyVisitor(traffic)) continue;
      if (hasFailed) completed.set(service, { ...traffic, failedPaths: [...(traffic.failedPaths ?? []), "/"] });
      if (!this.#asking.has(service) && this.#asking.size < askingMax) void this.#ask(service);
    }
    return completed;
  }

  async #ask(service: string): Promise<void> {
    this.#asking.add(service);
    const pages = await askForFrontPages(this.#ports, service);
    this.#asking.delete(service);
    if (pages.some(isFailing)) this.#failed.add(service);
  }
}

function failsOnlyVisitor(traffic: Traffic): boolean {
  const { requests, errors, failedPaths = [] } = traffic;
  return errors > 0 && errors >= requests && failsForOneClient(traffic) && failedPaths.length === 1 && failedPaths[0] !== "/";
}
