/** What Aether makes at AWS beside machines. It makes no network, because an account has a default VPC. */
import { asEffect, CloudFailure } from "../contract/failure.ts";
import type { Infrastructure, ResourceKind, ResourceRequest } from "../contract/infrastructure.ts";
import { labelFault } from "../contract/labels.ts";
import { warned } from "../contract/preflight.ts";
import type { Labels, PreflightCheck } from "../contract/provider.ts";
import type { Guard } from "./account-guard.ts";
import { fault } from "./failure.ts";
import { findNetwork, type InfrastructureParts } from "./infrastructure-parts.ts";
import { deleteBalancer, ensureBalancer, listBalancers } from "./network-balancer.ts";
import { deleteRole, ensureRole, listRoles } from "./role.ts";
import { createParams, deleteSecurityGroup, ensureSecurityGroup, listSecurityGroups } from "./security-group.ts";

const kinds = {
  firewall: { list: listSecurityGroups, remove: deleteSecurityGroup },
  identity: { list: listRoles, remove: deleteRole },
  "load-balancer": { list: listBalancers, remove: deleteBalancer },
};

const isMadeHere = (kind: ResourceKind): kind is keyof typeof kinds => kind in kinds;

export function makeInfrastructure(parts: InfrastructureParts, guard: Guard): Infrastructure {
  const withLabels = <Result>(labels: Labels, run: (signal: AbortSignal) => Promise<Result>) =>
    guard(
      asEffect(async (signal) => {
        const message = labelFault(labels);
        if (message !== null) throw fault({ _tag: "Invalid", op: "select resources", message });
        return run(signal);
      }),
    );
  return {
    ensureFirewall: (request, ports) => withLabels(request.owner, (signal) => ensureSecurityGroup(parts, request, ports, signal)),
    ensureIdentity: ({ owner }) => withLabels(owner, (signal) => ensureRole(parts, owner, signal)),
    ensureLoadBalancer: (request, ports, essential = []) =>
      withLabels(request.owner, (signal) => ensureBalancer(parts, request, ports, essential, signal)),
    list: (kind, selector) =>
      withLabels(selector, async (signal) => (isMadeHere(kind) ? kinds[kind].list(parts, selector, signal) : [])),
    delete: (resource) =>
      withLabels(resource.labels, async (signal) => {
        const wasThere = isMadeHere(resource.kind) && (await kinds[resource.kind].remove(parts, resource, signal));
        return wasThere ? "deleted" : "absent";
      }),
  };
}

/** Warns of what the credentials may not make. Only EC2 has a dry run, so the other services are asked for a list. */
export async function infrastructureChecks(
  parts: InfrastructureParts,
  makes: readonly ResourceKind[],
  request: ResourceRequest,
  signal: AbortSignal,
): Promise<readonly PreflightCheck[]> {
  const checks: PreflightCheck[] = [];
  for (const kind of makes) {
    try {
      if (kind === "firewall") await dryRunGroup(parts, request, signal);
      else if (isMadeHere(kind)) await kinds[kind].list(parts, request.owner, signal);
    } catch (failure) {
      if (!(failure instanceof CloudFailure)) throw failure;
      if (failure.error.code === "DryRunOperation") continue;
      const hint = "docs/guides/providers/aws.md has the permissions, and shows how to use one of your own";
      checks.push(warned(`the ${kind}`, `Aether cannot make it: ${failure.message}`, hint));
    }
  }
  return checks;
}

async function dryRunGroup(parts: InfrastructureParts, { owner, networks }: ResourceRequest, signal: AbortSignal): Promise<void> {
  const { vpc } = await findNetwork(parts, networks, signal);
  await parts.callEc2("CreateSecurityGroup", "(dry run)", [...createParams(owner, vpc), ["DryRun", "true"]], signal);
}
