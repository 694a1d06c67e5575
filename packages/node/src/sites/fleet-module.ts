/** Profiles and the fleet view on a member. A module of its own, because it has an endpoint on the port for agents. */
import { fleetRoutes } from "@aether/core/internal/sites/fleet/routes";
import { clientTls } from "../base/pki/tls.ts";
import { submitAsMember } from "../cluster/gateway/operations.ts";
import { makePeerHttp } from "../cluster/member/peer-http.ts";
import { defineModule } from "../cluster/module-contract.ts";
import type { ClusterServices } from "../cluster/module.ts";
import type { AuctionPorts } from "../workloads/scheduler/controller.ts";
import { announcedAuthorities, pemOf } from "./fleet/authorities.ts";
import { fleetHandlers, serveSite } from "./fleet/handlers.ts";
import { Heartbeats } from "./fleet/heartbeats.ts";
import { Intake } from "./fleet/intake.ts";
import { postSummary } from "./fleet/post.ts";
import { reporterController } from "./fleet/reporter.ts";
import { makeSealer } from "./fleet/sealer.ts";
import { heartbeatController, silenceController } from "./fleet/silence.ts";
import { profileHandlers } from "./profile/handlers.ts";

/** A read waits for the other members, so a dead one must not take long. The room is for all heartbeats of a full hub. */
const peerMs = 1_000;
const peerLimits = { replyBytesMax: 8 * 1024 * 1024, connectionsMax: 2 };

export const fleetModule = defineModule({
  start: (s: ClusterServices & Pick<AuctionPorts, "askAgents">) => {
    const { daemon, store, member, timers } = s;
    const now = (): number => Math.floor(daemon.clock.now());
    const http = makePeerHttp(clientTls(daemon.tls, { clusterId: s.cluster.id }), undefined, peerLimits);
    const heartbeats = new Heartbeats({
      now,
      peers: () => [...store.membership.voters, ...store.membership.learners].filter((id) => id !== member.member),
      ask: async (id, since) => {
        const reply = await http.ask(
          "GET",
          s.addressOf(id) ?? "",
          `${fleetRoutes.routes.heartbeats.path}?since=${since}`,
          peerMs,
        );
        return reply.ok && reply.status === 200 ? (reply.body as ReturnType<Heartbeats["since"]>) : null;
      },
    });
    const authorities = announcedAuthorities(daemon.tls, store);
    const sealer = makeSealer(s);
    const intake = new Intake({
      store,
      heartbeats,
      now,
      hasLeader: () => store.role.leader !== 0,
      ca: () => pemOf(authorities()),
      submit: (command) => submitAsMember(s.operations, command).then((done) => ("rejected" in done ? done : null)),
    });
    return {
      gives: { fleet: { heartbeats, seal: sealer.seal } },
      controllers: [
        heartbeatController(heartbeats, (site) => [heartbeats, intake].forEach((memory) => memory.forget(site))),
        silenceController(heartbeats),
        reporterController({ ...sealer, now: () => timers.now(), random: Math.random, post: postSummary }),
      ],
      agentEndpoints: { serveSite: (request, response) => serveSite(intake, request, response) },
      interrupt: () => http.close(),
    };
  },
  handlers: (serve) => {
    serve(profileHandlers, (s) => ({ ...s.operations, askAgents: s.askAgents }));
    serve(fleetHandlers, (s) => ({ ...s.operations, ...s.fleet }));
  },
});
