/** Plans of `aether apply`, proposals and git sources on a member. */
import type { AgentService } from "../cluster/agent-sessions/service.ts";
import { defineModule } from "../cluster/module-contract.ts";
import { fileHandlers } from "./file-handlers.ts";
import { gitHandlers } from "./git-handlers.ts";
import { GitService, type GitServiceParts } from "./git-service.ts";
import { webhookServer } from "./git/webhook.ts";
import { planHandlers } from "./plan-handlers.ts";
import { proposalHandlers } from "./proposal-handlers.ts";

export const sourcesModule = defineModule({
  start: (s: GitServiceParts & { readonly agents: AgentService }) => {
    const git = new GitService(s);
    const wake = async (name: string): Promise<boolean> => !("rejected" in (await git.sync(name, undefined)));
    return {
      gives: { git },
      controllers: git.controllers,
      agentEndpoints: {
        serveWebhook: webhookServer({ world: () => s.store.world, lookUp: git.lookUp, wake, onRefused: s.onRefused }),
      },
      interrupt: () => git.stop(),
    };
  },
  handlers: (serve) => {
    serve([...planHandlers, ...fileHandlers, ...proposalHandlers], (s) => ({
      ...s.operations,
      agents: s.agents,
      secrets: s.secrets,
    }));
    serve(gitHandlers, (s) => ({ ...s.operations, git: s.git }));
  },
});
