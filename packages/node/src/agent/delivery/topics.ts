/** What members may ask an agent about names, ingress and load. */
import { challengeTopic } from "@aether/core/internal/delivery/certificate/view";
import { probeTopic, type Probe } from "@aether/core/internal/delivery/discovery/probe";
import { trafficTopic } from "@aether/core/internal/delivery/routing/counters";
import { cpuTopic } from "@aether/core/internal/delivery/scaling/cpu-topic";
import type { NodeWork } from "../node-work.ts";
import type { Topics } from "../ports.ts";
import { answerProbe } from "./dns/probe.ts";
import type { WithEntrance } from "./ingress/with-entrance.ts";

export const deliveryTopics = (work: NodeWork, entrance: WithEntrance): Topics => [
  [probeTopic, (body) => answerProbe(body as Probe)],
  [challengeTopic, entrance.answersChallenge],
  [trafficTopic, (body) => (Array.isArray(body) ? entrance : work.names).traffic(body)],
  [cpuTopic, (body) => work.cpuOf(body as string[])],
];
