/** A cluster of rows with somebody who may only propose. */
import type { AddOperator } from "../../../identity/operator/commands.ts";
import type { Rejection } from "../../../kernel/command.ts";
import type { Identity } from "../../../kernel/event.ts";
import { operator, type Done } from "../../../testing/rules-bench.ts";
import type { Options } from "../../testing/apply-bench.ts";
import { objectsIn, type Texts } from "../../testing/files.ts";
import { StakesBench } from "../../testing/stakes-bench.ts";
import { SubmitProposal } from "../commands.ts";

export const assistant: Identity = { name: "assistant", role: "viewer" };

export class ProposalBench extends StakesBench {
  constructor() {
    super();
    this.must({ type: "RecordCertificate", id: operator.name, role: "operator", issue: 0, until: 1e13 });
    this.add(assistant.name, { role: "viewer", proposes: true });
  }

  add(name: string, { role = "operator", ...grant }: Partial<typeof AddOperator.Type> = {}, by = operator): Identity {
    this.must({ type: "AddOperator", id: name, role, ...grant }, by);
    return { name, role };
  }

  tryToPropose(texts: Texts, { as = assistant, choices, ...options }: Options = {}): Done | Rejection {
    // A bench draws no random bits, so only the time tells two ids apart.
    this.now += 1;
    const request = { objects: objectsIn(texts, this.world, as, choices), ...options };
    return this.try(SubmitProposal.of("new", { request, reason: "it is too slow" }), as);
  }

  /** Returns the id. */
  propose(texts: Texts, options?: Options): string {
    const done = this.tryToPropose(texts, options);
    if ("rejected" in done) throw new Error(done.message);
    return (done.answer as { readonly id: string }).id;
  }
}
