/** An agent's entrance, and what members may ask it about names, ingress and load. */
import { challengeTopic } from "@aether/core/internal/delivery/certificate/view";
import { probeTopic, type Probe } from "@aether/core/internal/delivery/discovery/probe";
import { trafficTopic } from "@aether/core/internal/delivery/routing/counters";
import { frontPageTopic } from "@aether/core/internal/delivery/routing/front-page";
import { releaseProbeTopic, type ReleaseProbe } from "@aether/core/internal/delivery/routing/release-probe";
import { cpuTopic } from "@aether/core/internal/delivery/scaling/cpu-topic";
import type { AgentModule } from "../module-contract.ts";
import { answerProbe } from "./dns/probe.ts";
import { WithEntrance } from "./ingress/with-entrance.ts";

export const deliveryModule: AgentModule = ({ work, options }, inner) => {
  const entrance = new WithEntrance(inner, { ...options, network: work.network });
  return {
    work: entrance,
    topics: [
      [probeTopic, (body) => answerProbe(body as Probe, (name) => work.network.probePeer(name))],
      [challengeTopic, entrance.answersChallenge],
      [trafficTopic, (body) => (Array.isArray(body) ? entrance : work.names).traffic(body)],
      [releaseProbeTopic, (body) => entrance.probe(body as ReleaseProbe)],
      [frontPageTopic, entrance.readFrontPages],
      [cpuTopic, (body) => work.cpuOf(body as string[])],
    ],
    close: () => entrance.close(),
  };
};
