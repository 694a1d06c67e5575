import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import type { Api } from "../../base/context/api.ts";
import { failsRequests, readServing } from "../../base/placement/await-serving.ts";
import { orNull } from "../../base/placement/read.ts";

/** Gives a finding to each service whose visitors get errors, and that has no alert for it. One request serves all. */
export async function withFailingRequests(api: Api, services: readonly ServiceShown[]): Promise<readonly ServiceShown[]> {
  if (services.every(({ routes }) => routes.length === 0)) return services;
  const serving = await orNull(readServing(api, {}, "recent"));
  const outages = new Map(serving?.outages.filter(failsRequests).map((outage) => [outage.id, outage]));
  return services.map((service) => {
    const { findings = [] } = service;
    const outage = outages.get(service.name);
    if (outage?.rule === undefined || findings.some(({ rule }) => rule === outage.rule)) return service;
    const finding = { rule: outage.rule, severity: "warning", summary: `${outage.name}: ${outage.why}` } as const;
    return { ...service, findings: [...findings, finding] };
  });
}
