import { registry } from "@aether/core/internal/registry";
import { AgentLost, AgentRevoked } from "@aether/core/internal/cluster/agent/events";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import { Kind } from "@aether/raft/internal/types";
import { encodeEntry } from "@aether/store/internal/events/entry-codec";
import { expect, it } from "vitest";
import { unappliedObstacle } from "./unapplied.ts";

const entryOf = (event: DomainEvent) =>
  encodeEntry({ at: 0, actor: { name: "ann", role: "operator" }, cause: null, request: null, events: [event] } as never);

it("rows are not served alone while the log beyond them holds a revocation", () => {
  const data = [AgentLost.of("a1", {}), AgentRevoked.of("a1", { reason: "stolen" }), AgentLost.of("a2", {})].map(entryOf);
  const log = {
    last: () => ({ index: 3, term: 1 }),
    read: (index: number) => [{ index, term: 1, kind: Kind.normal, data: data[index - 1]! }],
  };
  const lacks = "its rows lack entry 2 (AgentRevoked), which may be committed";
  expect([0, 1, 2, 3].map((applied) => unappliedObstacle(log, applied, registry))).toEqual([lacks, lacks, null, null]);
});
