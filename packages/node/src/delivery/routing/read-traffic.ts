/** The port {@link ReadTraffic} on a member: it asks the live entrances through the members that serve them. */
import * as Schema from "effect/Schema";
import { byClientMark, trafficTopic } from "@aether/core/internal/delivery/routing/counters";
import { liveEntrances } from "@aether/core/internal/delivery/ingress/state";
import type { World } from "@aether/core/internal/kernel/world";
import { SideReading, type ReadTraffic } from "@aether/core/internal/delivery/routing/traffic";
import type { Question, Reply } from "../../cluster/agent-sessions/questions.ts";

const withinMs = 800;
/** The readings of so many routings, with all their sides, fit into one frame. */
export const routingsPerQuestion = 25;
const isReading = Schema.is(Schema.Array(SideReading));

export function trafficReader(world: World, ask: (question: Question) => Promise<readonly Reply[]>): ReadTraffic {
  return async (routings, detail = "by-client") => {
    const names = liveEntrances(world);
    if (names.length === 0 || routings.length === 0) return [];
    const marks = detail === "by-client" ? [byClientMark] : [];
    const asked = Array.from({ length: Math.ceil(routings.length / routingsPerQuestion) }, (_, at) => {
      const body = [...routings.slice(at * routingsPerQuestion, (at + 1) * routingsPerQuestion), ...marks];
      return ask({ names, topic: trafficTopic, body, withinMs }).catch(() => []);
    });
    const answers = await Promise.all(asked);
    return names.flatMap((entrance) => {
      const parts = answers.map((replies) => replies.find(({ name }) => name === entrance)?.body);
      // Use only complete readings. A missing part would look like sides that are gone, and their counters would later be counted twice.
      return parts.every(isReading) ? [{ entrance, sides: parts.flat() }] : [];
    });
  };
}
