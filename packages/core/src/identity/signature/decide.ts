/** The rules of signers and signatures. */
import { actorRefusal, isAdmin } from "../../cluster/cluster/access.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { loginActorRefusal } from "../operator/decide.ts";
import { OperatorPromoted } from "../operator/events.ts";
import * as commands from "./commands.ts";
import * as events from "./events.ts";
import { parseSignature } from "./sshsig.ts";
import { endorsements, signerPolicyOf } from "./state.ts";
import { namespaces, statementOf, subjectId, subjectText, type Subject } from "./subject.ts";
import { checkSignature, countKeys, signatureLimits } from "./trust.ts";

const noSigners = reject("conflict", "the cluster has no signers", "set them first: aether cluster signer set FILE");

function decideSet(world: World, { id, policy }: typeof commands.SetSigners.Type, context: DecideContext): Decision {
  const before = signerPolicyOf(world);
  const { actor, at } = context;
  if (isSameJson(before, policy)) return nothing;
  const signed = [...namespaces, "aether-bundle", "aether-profile"];
  const most = Math.max(...signed.map((namespace) => countKeys(policy, namespace, at)));
  if (most < policy.threshold) {
    const message = `the threshold is ${policy.threshold}, but the different keys that may sign now are ${most}`;
    return reject("invalid", message, `check valid-after, valid-before, and that namespaces= has ${signed.join(" or ")}`);
  }
  const set = events.SignersSet.of(id, { policy });
  if (before !== null || isAdmin(world, actor.name)) return { events: [set] };
  // Until now this operator could do everything, and must not be locked out by their own list.
  const refusal = actorRefusal(world, context) ?? loginActorRefusal(context, "set the first signers");
  return refusal ?? { events: [set, OperatorPromoted.of(actor.name, {})] };
}

/** Any operator may bring a signature: only its key gives it weight. */
function decideAdd(world: World, { id, subject, signature }: typeof commands.AddSignature.Type, { at }: DecideContext): Decision {
  const policy = signerPolicyOf(world);
  if (policy === null) return noSigners;
  const refusal = rowRefusal(world, id, subject);
  if (refusal !== null) return refusal;
  const check = (text: string) => checkSignature(policy, subject.namespace, statementOf(subject), text, at);
  const signer = check(signature);
  const parsed = parseSignature(signature);
  if (typeof signer === "string" || typeof parsed === "string") {
    const hint = "compare with aether cluster signer show, and with aether cluster signature statement";
    return reject(
      "invalid",
      `this does not count for ${subjectText(subject)}: ${typeof signer === "string" ? signer : ""}`,
      hint,
    );
  }
  // Stored signatures that are no longer valid are dropped, to make room.
  const counting = (world.get(endorsements, id)?.row.signatures ?? []).flatMap((text) => {
    const by = check(text);
    return typeof by === "string" ? [] : { text, key: by.key };
  });
  const answer = { signer: signer.principals };
  if (counting.some(({ key }) => key === signer.key)) return { events: [], answer };
  const others = new Map(counting.map(({ key, text }) => [key, text]));
  const signatures = [...others.values(), parsed.compact].slice(-signatureLimits.signatures);
  return { events: [events.SubjectSigned.of(id, { subject, signatures, ...answer })], answer };
}

function rowRefusal(world: World, id: string, subject: Subject): Rejection | null {
  if (id !== subjectId(subject)) return reject("invalid", `${id} is not the SHA-256 of this statement`, "");
  return world.get(endorsements, id) !== undefined || world.count(endorsements) < signatureLimits.subjects
    ? null
    : tooManySubjects;
}

export const tooManySubjects = reject(
  "too_many",
  `a cluster keeps the signatures of at most ${signatureLimits.subjects} releases and systems`,
  "an admin can remove those of old ones; see: aether cluster signature list",
);

export const signersRules = [
  commands.SetSigners.decidedBy(decideSet),
  commands.RemoveSigners.decidedBy((world, { id }) =>
    signerPolicyOf(world) === null ? nothing : { events: [events.SignersRemoved.of(id, {})] },
  ),
];

export const signatureRules = [
  commands.AddSignature.decidedBy(decideAdd),
  // Refused while there are no signers, because until then any operator could grant an exemption.
  commands.ExemptSubject.decidedBy((world, { id, subject, reason }) => {
    if (signerPolicyOf(world) === null) return noSigners;
    if (world.get(endorsements, id)?.row.exemptedBy !== undefined) return nothing;
    return rowRefusal(world, id, subject) ?? { events: [events.SubjectExempted.of(id, { subject, reason })] };
  }),
  commands.ForgetSubject.decidedBy((world, { id }) =>
    world.get(endorsements, id) === undefined
      ? reject("not_found", `there is no signature ${id}`, "see: aether cluster signature list")
      : { events: [events.SubjectForgotten.of(id, {})] },
  ),
];
