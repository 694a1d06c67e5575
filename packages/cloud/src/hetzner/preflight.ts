/** Checks, without creating anything, that this token could create every server that the cluster may ask for. */
import { failedAs } from "../contract/failure.ts";
import { passed, refused, type PreflightMachine, type PreflightRequest } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import type { HetznerApi } from "./api.ts";
import { makeCatalogue } from "./catalogue.ts";
import { offerChecks } from "./offers.ts";
import { projectChecks } from "./project-checks.ts";

/** `region`: for machines that name no zone. */
export async function preflight(
  api: HetznerApi,
  region: string,
  machine: PreflightMachine,
  signal: AbortSignal,
  { machines = [machine], count = 1, nodePort = 7400, range }: Partial<PreflightRequest<PreflightMachine>>,
  now: () => number,
): Promise<readonly PreflightCheck[]> {
  const catalogue = makeCatalogue(api.client);
  const accepted = "the token is accepted";
  const tokenHint = "HCLOUD_TOKEN is an API token of the project with the permission Read & Write: console, Security, API tokens";
  const read = await permitted(() => catalogue.locations(signal));
  if (!read.ok) return [refused(accepted, read.message, tokenHint)];
  const locations = read.value ?? [];
  const placed = machines.map((one) => ({ ...one, zone: one.zone ?? region }));
  const [types, create, project] = await Promise.all([
    catalogue.serverTypes(signal),
    permitted(() => api.probeCreate(signal)),
    projectChecks({ catalogue, locations, machines: placed, count, nodePort, range }, signal),
  ]);
  return [
    passed(accepted, "it may read"),
    create.ok
      ? passed("the token may create", "a server without a name was refused for its name")
      : refused("the token may create", create.message, tokenHint),
    ...(await offerChecks({ catalogue, locations, types, machines: placed, now: now() }, signal)),
    ...project,
  ];
}

type Permission<A> = { readonly ok: true; readonly value: A } | { readonly ok: false; readonly message: string };

/** An Invalid failure counts as permitted, because Hetzner checks the permission before it validates the request. */
async function permitted<A>(ask: () => Promise<A>): Promise<Permission<A | null>> {
  try {
    return { ok: true, value: await ask() };
  } catch (failure) {
    if (failedAs(failure, "Auth")) return { ok: false, message: failure.error.message };
    if (failedAs(failure, "Invalid")) return { ok: true, value: null };
    throw failure;
  }
}
