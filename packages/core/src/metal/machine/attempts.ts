/**
 * The rules by which an installer carries out a plan. It gets an install token (`row.grant`), begins an attempt with it, reports its steps,
 * has the new agent's key certified, and sends its receipt. It may repeat each of these commands. A refusal that must also record events is
 * returned as the answer `refused`, since a rejection writes nothing.
 */
import { AgentJoined } from "../../cluster/agent/events.ts";
import { markReusedName } from "../../cluster/agent/join.ts";
import { agentLifecycle } from "../../cluster/agent/state.ts";
import { HostKeyTrusted } from "../host-key/events.ts";
import { systemDigest } from "../install-protocol/calls.ts";
import { reject, type Command, type Decide, type Decision } from "../../kernel/command.ts";
import { advance, fail } from "./advance.ts";
import * as commands from "./commands.ts";
import type { MachineTx } from "./transaction.ts";
import { decided, forInstaller } from "./announce.ts";
import * as events from "./events.ts";
import { agentOf, dismissAgent } from "./its-node.ts";
import { badAttemptsMax, machineTimes, slotsMax, stepsMax } from "./limits.ts";
import { nextOrder } from "./orders.ts";
import { machines, type MachineRow } from "./state.ts";

type OfPlan = Command & { readonly key: string; readonly plan: string };
type Running = MachineRow & { readonly [K in "plan" | "attempt"]: NonNullable<MachineRow[K]> };

const askAgain = "ask for the order again";
const notOrdered = (tx: MachineTx) =>
  reject("stale", `machine ${tx.id} is ${tx.row.phase}, and is not to carry out this plan now`, askAgain);

export const attemptRules = [
  commands.IssueInstallToken.decidedBy(
    forInstaller((tx, { plan, nonce, hash }) => {
      const order = nextOrder(tx);
      if (order.order !== "plan" || order.plan.digest !== plan) return notOrdered(tx);
      // A repeated call gets the same token.
      if (tx.row.grant !== null) return decided(tx, { nonce: tx.row.grant.nonce });
      if (tx.world.countBy(machines, "slot", "taken") >= slotsMax(tx.world))
        return reject("too_many", "all slots for installations are taken");
      dismissAgent(tx, "its installation starts again");
      tx.add(events.InstallTokenIssued.of(tx.id, { nonce, hash }));
      return decided(tx, { nonce });
    }),
  ),
  commands.BeginInstall.decidedBy(
    forInstaller((tx, { plan: digest, hash, disk }) => {
      advance(tx);
      const { plan, grant, attempt, badAttempts } = tx.row;
      if (plan === null) return notOrdered(tx);
      if (plan.digest !== digest || grant?.hash !== hash) {
        const reason = plan.digest === digest ? "the install token is wrong, expired or used" : "the plan is not the machine's";
        tx.add(events.InstallTokenRefused.of(tx.id, { reason }));
        return decided(tx, {
          refused: reject("forbidden", `${reason} (bad attempt ${badAttempts + 1} of ${badAttemptsMax})`, askAgain),
        });
      }
      if (grant.used) return decided(tx, { attempt: attempt?.number });
      if (nextOrder(tx).order !== "plan") return notOrdered(tx);
      if (disk !== plan.wipes[0]?.id) {
        const evidence = `the plan names the disk ${plan.wipes[0]?.id}, and the machine finds ${JSON.stringify(disk)}`;
        fail(tx, "disk-mismatch", evidence);
        return decided(tx, { refused: reject("conflict", evidence, askAgain) });
      }
      const begun = { plan: digest, attempt: (attempt?.number ?? 0) + 1 };
      tx.add((plan.action === "install" ? events.MachineInstallBegun : events.WipeBegun).of(tx.id, begun));
      return decided(tx, { attempt: begun.attempt });
    }),
  ),
  commands.StartInstallStep.decidedBy(
    whileRunning((tx, { step }, { attempt }) => {
      if (attempt.steps >= stepsMax) return reject("invalid", `an attempt has at most ${stepsMax} steps`);
      // A repeated step is recorded only now and then. That moves the deadline, and keeps the log short.
      if (step !== attempt.step || tx.now >= attempt.at + machineTimes.stepRecordMs)
        tx.add(events.InstallStepStarted.of(tx.id, { step }));
      return decided(tx);
    }),
  ),
  commands.FailInstallStep.decidedBy(
    forInstaller((tx, { plan, step, error, final }) => {
      if (tx.row.plan?.digest !== plan || tx.row.grant === null) return decided(tx);
      const text = error.replaceAll(/[\p{C}\s]+/gu, " ").trim();
      // Before `begin` there is no attempt to count, so the same order would come for ever.
      if (final || !tx.row.grant.used) fail(tx, "installer-error", `${step} failed: ${text}`);
      else tx.add(events.InstallAttemptFailed.of(tx.id, { step, error: text }));
      return decided(tx);
    }),
  ),
  commands.CertifyMachineAgent.decidedBy(
    whileRunning((tx, { agentKey: key, hostKey }, { plan, attempt, assignment, token, boot }) => {
      if (plan.action !== "install" || assignment === null || token === null) return notOrdered(tx);
      const { node, pool, labels } = assignment;
      if (attempt.certified)
        return tx.row.agentKey === key && agentOf(tx)?.revoked === false
          ? decided(tx, { node })
          : reject("conflict", "an attempt certifies one key");
      const other = tx.agentNamed(node);
      if (other !== undefined && agentLifecycle(other) === "active")
        return reject("conflict", `another host has joined as node ${node}`);
      const profile = { class: assignment.class, pool, labels, limits: {} };
      const address = assignment.address ?? boot?.address ?? "";
      tx.addForAgent(AgentJoined.of(node, { key, token, profile, address, ...markReusedName(tx.world, node) }));
      tx.add(events.MachineAgentCertified.of(tx.id, { key }));
      if (hostKey !== undefined) tx.events.push(HostKeyTrusted.of(node, { key: hostKey, source: "installer" }));
      return decided(tx, { node });
    }),
  ),
  commands.CompleteInstall.decidedBy((world, command, context) => {
    const row = world.get(machines, command.id)?.row;
    return row?.finished === command.plan ? { events: [] } : whileRunning(complete)(world, command, context);
  }),
];

function complete(
  tx: MachineTx,
  { disk, system }: typeof commands.CompleteInstall.Type,
  { plan, attempt, request }: Running,
): Decision {
  const planned = plan.action === "install" ? systemDigest(plan.system) : null;
  if (disk !== plan.wipes[0]?.id || system !== planned) {
    const evidence = `the installer wrote ${JSON.stringify(system)} to ${JSON.stringify(disk)}, which the plan does not say`;
    fail(tx, system === planned ? "disk-mismatch" : "system-mismatch", evidence);
    return decided(tx, { refused: reject("conflict", evidence, askAgain) });
  }
  if (plan.action === "install") {
    if (!attempt.certified) return reject("conflict", "the system has no agent that the cluster knows", "certify its key first");
    tx.add(
      events.MachineInstalled.of(tx.id, {
        system: { profile: plan.profile, digest: systemDigest(plan.system), plan: plan.digest },
        disk,
      }),
    );
  } else if (request?.purpose === "retire")
    tx.add(events.MachineRetired.of(tx.id, { reason: request.reason, plan: plan.digest }));
  else tx.add(events.MachineReleased.of(tx.id, { plan: plan.digest }));
  return decided(tx);
}

/** A rule for the boot that has begun this plan. */
function whileRunning<C extends OfPlan>(rule: (tx: MachineTx, command: C, row: Running) => Decision): Decide<C> {
  return forInstaller((tx, command) => {
    const { row } = tx;
    const isRunning =
      row.plan?.digest === command.plan && row.plan.cluster === tx.cluster && row.grant?.used === true && row.attempt !== null;
    return isRunning ? rule(tx, command, row as Running) : notOrdered(tx);
  });
}
