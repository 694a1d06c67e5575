/** The rules of carrying out a plan: token, begin, steps, the agent's key, receipt. Each command may come again. */
import { AgentJoined } from "../../cluster/agent/events.ts";
import { standingOf } from "../../cluster/agent/state.ts";
import { systemDigest } from "../install-protocol/calls.ts";
import { reject, type Command, type Decide, type Decision } from "../../kernel/command.ts";
import { advance, fail } from "./advance.ts";
import * as commands from "./commands.ts";
import type { Draft } from "./draft.ts";
import { decided, forInstaller } from "./enrollment.ts";
import * as events from "./events.ts";
import { agentOf, dismissAgent } from "./its-node.ts";
import { badAttemptsMax, machineTimes, slotsMax, stepsMax } from "./limits.ts";
import { orderOf } from "./orders.ts";
import { machines, type MachineRow } from "./state.ts";

type OfPlan = Command & { readonly key: string; readonly plan: string };
type Running = MachineRow & { readonly [K in "plan" | "attempt"]: NonNullable<MachineRow[K]> };

const askAgain = "ask for the order again";
const notOrdered = (d: Draft) =>
  reject("stale", `machine ${d.id} is ${d.row.phase}, and is not to carry out this plan now`, askAgain);

export const attemptRules = [
  commands.IssueInstallToken.decidedBy(
    forInstaller((d, { plan, nonce, hash }) => {
      const order = orderOf(d);
      if (order.order !== "plan" || order.plan.digest !== plan) return notOrdered(d);
      if (d.row.grant !== null) return decided(d, { nonce: d.row.grant.nonce });
      if (d.world.countBy(machines, "slot", "taken") >= slotsMax(d.world))
        return reject("too_many", "all slots for installations are taken");
      dismissAgent(d, "its installation starts again");
      d.add(events.InstallTokenIssued.of(d.id, { nonce, hash }));
      return decided(d, { nonce });
    }),
  ),
  commands.BeginInstall.decidedBy(
    forInstaller((d, { plan: digest, hash, disk }) => {
      advance(d);
      const { plan, grant, attempt, badAttempts } = d.row;
      if (plan === null) return notOrdered(d);
      if (plan.digest !== digest || grant?.hash !== hash) {
        const reason = plan.digest === digest ? "the install token is wrong, expired or used" : "the plan is not the machine's";
        d.add(events.InstallTokenRefused.of(d.id, { reason }));
        return decided(d, {
          refused: reject("forbidden", `${reason} (bad attempt ${badAttempts + 1} of ${badAttemptsMax})`, askAgain),
        });
      }
      if (grant.used) return decided(d, { attempt: attempt?.number });
      if (orderOf(d).order !== "plan") return notOrdered(d);
      if (disk !== plan.wipes[0]?.id) {
        const evidence = `the plan names the disk ${plan.wipes[0]?.id}, and the machine finds ${JSON.stringify(disk)}`;
        fail(d, "disk-mismatch", evidence);
        return decided(d, { refused: reject("conflict", evidence, askAgain) });
      }
      const begun = { plan: digest, attempt: (attempt?.number ?? 0) + 1 };
      d.add((plan.action === "install" ? events.MachineInstallBegun : events.WipeBegun).of(d.id, begun));
      return decided(d, { attempt: begun.attempt });
    }),
  ),
  commands.StartInstallStep.decidedBy(
    whileRunning((d, { step }, { attempt }) => {
      if (attempt.steps >= stepsMax) return reject("invalid", `an attempt has at most ${stepsMax} steps`);
      if (step !== attempt.step || d.now >= attempt.at + machineTimes.stepRecordMs)
        d.add(events.InstallStepStarted.of(d.id, { step }));
      return decided(d);
    }),
  ),
  commands.FailInstallStep.decidedBy(
    forInstaller((d, { plan, step, error, final }) => {
      if (d.row.plan?.digest !== plan || d.row.grant === null) return decided(d);
      const text = error.replaceAll(/[\p{C}\s]+/gu, " ").trim();
      // Before `begin` there is no attempt to count, so the same order would come for ever.
      if (final || !d.row.grant.used) fail(d, "installer-error", `${step} failed: ${text}`);
      else d.add(events.InstallAttemptFailed.of(d.id, { step, error: text }));
      return decided(d);
    }),
  ),
  commands.CertifyMachineAgent.decidedBy(
    whileRunning((d, { agentKey: key }, { plan, attempt, assignment, token, boot }) => {
      if (plan.action !== "install" || assignment === null || token === null) return notOrdered(d);
      const { node, pool, labels } = assignment;
      if (attempt.certified)
        return d.row.agentKey === key && agentOf(d)?.revoked === false
          ? decided(d, { node })
          : reject("conflict", "an attempt certifies one key");
      const other = d.agentNamed(node);
      if (other !== undefined && standingOf(other) === "active")
        return reject("conflict", `another box has joined as node ${node}`);
      const profile = { class: assignment.class, pool, labels, limits: {} };
      d.addForAgent(AgentJoined.of(node, { key, token, profile, address: assignment.address ?? boot?.address ?? "" }));
      d.add(events.MachineAgentCertified.of(d.id, { key }));
      return decided(d, { node });
    }),
  ),
  commands.CompleteInstall.decidedBy((world, command, context) => {
    const row = world.get(machines, command.id)?.row;
    return row?.finished === command.plan ? { events: [] } : whileRunning(complete)(world, command, context);
  }),
];

function complete(
  d: Draft,
  { disk, system }: typeof commands.CompleteInstall.Type,
  { plan, attempt, request }: Running,
): Decision {
  const planned = plan.action === "install" ? systemDigest(plan.system) : null;
  if (disk !== plan.wipes[0]?.id || system !== planned) {
    const evidence = `the installer wrote ${JSON.stringify(system)} to ${JSON.stringify(disk)}, which the plan does not say`;
    fail(d, system === planned ? "disk-mismatch" : "system-mismatch", evidence);
    return decided(d, { refused: reject("conflict", evidence, askAgain) });
  }
  if (plan.action === "install") {
    if (!attempt.certified) return reject("conflict", "the system has no agent that the cluster knows", "certify its key first");
    d.add(
      events.MachineInstalled.of(d.id, {
        system: { profile: plan.profile, digest: systemDigest(plan.system), plan: plan.digest },
        disk,
      }),
    );
  } else if (request?.purpose === "retire") d.add(events.MachineRetired.of(d.id, { reason: request.reason, plan: plan.digest }));
  else d.add(events.MachineReleased.of(d.id, { plan: plan.digest }));
  return decided(d);
}

/** A rule for the boot that has begun this plan. */
function whileRunning<C extends OfPlan>(rule: (d: Draft, command: C, row: Running) => Decision): Decide<C> {
  return forInstaller((d, command) => {
    const { row } = d;
    const isRunning =
      row.plan?.digest === command.plan && row.plan.cluster === d.cluster && row.grant?.used === true && row.attempt !== null;
    return isRunning ? rule(d, command, row as Running) : notOrdered(d);
  });
}
