/** Operators, logins and the rotation of the cluster secret on a member. */
import { registry } from "@aether/core/internal/registry";
import { defineModule } from "../cluster/module-contract.ts";
import type { ClusterServices } from "../cluster/module.ts";
import { loginHandlers } from "./login/handlers.ts";
import { LoginService } from "./login/service.ts";
import { machineLoginHandler, operatorHandlers } from "./operator/handlers.ts";
import { agentMoves } from "./rotation/agent-moves.ts";
import { RotationService } from "./rotation/service.ts";

interface Needs extends ClusterServices {
  readonly secrets: { lookUp(reference: string, purpose: "login"): Promise<string> };
}

export const identityModule = defineModule({
  start: ({ daemon: { tls, http }, member, store, gateway, node, cluster, log, addressOf, onRefused, secrets }: Needs) => {
    const rotation = new RotationService({ node, member: member.member, store, gateway, tls, http, log, addressOf });
    const lookUpSecret = (text: string) => secrets.lookUp(text, "login");
    const logins = new LoginService({ cluster, node, registry, store, gateway, tls, onRefused, lookUpSecret });
    return {
      gives: { rotation, lookUpSecret, logins },
      agentEndpoints: {
        onConfirmed: agentMoves(
          rotation,
          () => store.world,
          () => performance.now(),
        ),
        serveLogin: (request, response) => logins.serve(request, response),
      },
      interrupt: () => rotation.stop(),
    };
  },
  handlers: (serve) => {
    serve(loginHandlers, (s) => ({ ...s.operations, lookUpSecret: s.lookUpSecret }));
    serve(operatorHandlers, (s) => ({ ...s.operations, authority: () => s.daemon.tls.authority() }));
    serve([machineLoginHandler], ({ store, gateway, log, daemon }) => ({
      store,
      gateway,
      log,
      configuration: daemon.configuration,
    }));
  },
});
