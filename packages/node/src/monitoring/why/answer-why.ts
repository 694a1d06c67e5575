/** Runs the rules of `aether why`, and reads for them the parts of the log that they ask for. */
import type { Rejection } from "@aether/core/internal/kernel/command";
import type { Cause } from "@aether/core/internal/monitoring/alert/cause";
import { collectConditions } from "@aether/core/internal/monitoring/alert-rule/rules";
import { explain, type Question } from "@aether/core/internal/monitoring/why/explain";
import { History } from "@aether/core/internal/monitoring/why/history";
import type { Why } from "@aether/core/internal/monitoring/why/shapes";
import { toKeptCause } from "@aether/core/internal/monitoring/why/kept-cause";
import { registry } from "@aether/core/internal/registry";
import { readBack, type LogSource } from "./read-back.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";

/** Most answers need one or two. What a chain asks for after the last one stays without its entries. */
const passesMax = 4;
const conditions = collectConditions(registry.nouns);

type Asked = Omit<Question, "world" | "history" | "conditions" | "index">;

export async function answerWhy(store: LogSource, asked: Asked): Promise<Why | Rejection> {
  const history = new History();
  for (let passes = 0; ; passes++) {
    const index = store.applied;
    const answer = explain({ ...asked, world: worldFor(store.world, asked.caller), history, conditions, index });
    const visit = passes < passesMax ? history.beginPass() : undefined;
    if (visit === undefined) return answer;
    const stoppedAt = await readBack(store, { newest: index, oldest: 1 }, visit);
    if (stoppedAt !== null) history.endAt(stoppedAt);
  }
}

export async function findKeptCause(store: LogSource, asked: Asked): Promise<Cause | undefined> {
  const answer = await answerWhy(store, asked);
  return "rejected" in answer ? undefined : toKeptCause(answer);
}
