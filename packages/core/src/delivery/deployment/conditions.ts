import { post, type Condition } from "../../kernel/condition.ts";
import { serviceOf } from "../release/release.ts";
import { nameOfWorkload, titleOfDeployment } from "../../workloads/names/resolve.ts";
import { deploymentsOf, isSuspended, type DeploymentRow } from "./state.ts";

export const deploymentConditions: readonly Condition<DeploymentRow>[] = [
  {
    name: "deployment-waits",
    about: "a deployment waits for a person",
    severity: "warning",
    forMs: 0,
    check(row, id, world) {
      const { waiting, reason, stage } = row;
      if (waiting === null) return null;
      const name = nameOfWorkload(world, id);
      const summary = `${titleOfDeployment(world, id)} waits${reason === "" ? "" : `: ${reason}`}`;
      if (waiting.for === "proxy-behind")
        return { summary, next: { when: "to see which entrance is late", command: "aether ingress list" } };
      if (waiting.for === "stable-unhealthy")
        return { summary, next: { when: "to see both versions", command: `aether app status ${name}` }, needsPerson: true };
      // The one client may be a proxy with all visitors behind it, so the way back comes first.
      if (isSuspended(row) || stage?.judged?.unconfirmed !== undefined)
        return {
          summary,
          next: { when: "if the release is at fault", command: `aether deploy rollback ${name}` },
          alternatives: [{ when: "if one client has provoked it", command: `aether app promote ${name} --force` }],
          needsPerson: true,
          action: post("Roll back", `/v1/deployments/${id}/rollback`, {}),
        };
      const isPaused = waiting.for === "paused";
      const command = isPaused ? `aether app resume ${name}` : `aether app promote ${name}`;
      const action = isPaused
        ? post("Resume", `/v1/deployments/${id}/resume`, {})
        : post("Promote", `/v1/deployments/${id}/promote`, {});
      return {
        summary,
        next: { when: "to go on", command },
        alternatives: [{ when: "to go back", command: `aether deploy rollback ${name}` }],
        needsPerson: true,
        action,
      };
    },
  },
  {
    name: "deployment-failed",
    about: "a service's newest deployment could neither go on nor go back",
    severity: "critical",
    forMs: 0,
    effect: "visitors",
    recheckMs: 10_000,
    check: ({ state, reason }, id, world) =>
      state === "failed" && deploymentsOf(world, serviceOf(id))[0]?.id === id
        ? {
            summary: `${titleOfDeployment(world, id)} has failed: ${reason}`,
            next: { when: "to see what runs", command: `aether app status ${nameOfWorkload(world, id)}` },
            needsPerson: true,
          }
        : null,
  },
];
